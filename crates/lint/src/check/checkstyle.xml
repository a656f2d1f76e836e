<?xml version="1.0" encoding="UTF-8"?>
<checkstyle version="4.3">
{%- for file in files %}
  <file name="{{ file.name }}">
  {%- for entry in file.entries %}
    <error line="{{ entry.begin.line }}" column="{{ entry.begin.column }}" severity="{{ "info" if entry.severity == "note" else entry.severity }}" message="{{ entry.message }}" source="patrolint.{{ entry.code }}"/>
  {%- endfor %}
  </file>
{%- endfor %}
</checkstyle>
