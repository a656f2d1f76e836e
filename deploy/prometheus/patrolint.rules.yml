# Alert rules for the metrics of patrolint status, which has to run every minute. Add this file to rule_files in prometheus.yml.
# Each alert needs more than one run in a row, so a switchover that one run happens to see fires none.
groups:
  - name: patrolint
    rules:
      - alert: PatroniDcsDown
        expr: patrolint_condition_dcs{command="status"} == 0
        for: 150s
        labels: {severity: critical}
        annotations:
          summary: "The DCS of {{ $labels.scope }} does not work."
          description: Run patrolint status for the cause and the first step.
      - alert: PatroniNoSinglePrimary
        expr: patrolint_condition_primary{command="status"} == 0
        for: 90s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }} has no primary with the leader key, or more than one primary."
          description: Run patrolint status for the cause and the first step.
      - alert: PatroniWritesDown
        expr: patrolint_condition_writes{command="status"} == 0
        for: 90s
        labels: {severity: critical}
        annotations:
          summary: "Clients cannot write to {{ $labels.scope }}."
          description: Run patrolint status for the cause and the first step.
      - alert: PatroniMemberDown
        expr: patrolint_condition_members{command="status"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.scope }} is down or does not follow."
          description: Run patrolint status for the cause and the first step.
      - alert: PatroniChangeOverdue
        expr: patrolint_condition_changes{command="status"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A start, a shutdown or a promotion in {{ $labels.scope }} has not ended."
          description: Run patrolint status for the cause and the first step.
      - alert: PatroniNoFaultTolerance
        expr: patrolint_condition_reserve{command="status"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }} would not survive the next failure."
          description: Run patrolint status for the cause and the first step.
      # These two keep silence from looking like health.
      - alert: PatrolintUndetermined
        expr: patrolint_state{command="status"} == 3
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "patrolint cannot tell whether {{ $labels.scope }} works."
          description: Run patrolint status for the cause and the first step.
      - alert: PatrolintNotRunning
        expr: time() - patrolint_timestamp_seconds{command="status"} > 600
        labels: {severity: warning}
        annotations:
          summary: "patrolint has not checked {{ $labels.scope }} for ten minutes."
          description: Look at systemctl status patrolint.timer patrolint.service.
