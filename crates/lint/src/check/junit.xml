<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="patrolint">
{%- for file in files %}
  {%- set failures = file.entries | rejectattr("severity", "eq", "note") | list | length %}
  <testsuite name="{{ file.name or "cluster" }}" tests="{{ [file.entries | length, 1] | max }}" failures="{{ failures }}" errors="0" skipped="0">
  {%- for entry in file.entries %}
    <testcase classname="{{ file.name or "cluster" }}" name="{{ entry.name }}">
    {%- if entry.severity == "note" %}
      <system-out>{{ entry.message }}
{{ entry.details }}</system-out>
    {%- else %}
      <failure type="{{ entry.severity }}" message="{{ entry.message }}">{% if file.name %}{{ file.name }}:{{ entry.begin.line }}:{{ entry.begin.column }}: {% endif %}{{ entry.message }}
{{ entry.details }}</failure>
    {%- endif %}
    </testcase>
  {%- else %}
    <testcase classname="{{ file.name }}" name="nothing found"/>
  {%- endfor %}
  </testsuite>
{%- endfor %}
{#- Jenkins fails a build whose report has no test case. #}
{%- if left_out or not files %}
  <testsuite name="patrolint" tests="1" failures="0" errors="0" skipped="1">
    <testcase classname="patrolint" name="{% if left_out %}{{ left_out }} more findings are not listed{% else %}no file of Patroni was found{% endif %}">
      <skipped/>
    </testcase>
  </testsuite>
{%- endif %}
</testsuites>
