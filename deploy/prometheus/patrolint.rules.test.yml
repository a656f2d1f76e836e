# promtool test rules patrolint.rules.test.yml
rule_files: [patrolint.rules.yml]
evaluation_interval: 15s
tests:
  - name: one run sees a switchover, and the next one a former leader that is still starting
    interval: 1m
    input_series:
      - {series: 'patrolint_condition_dcs{scope="demo", command="status"}', values: '1x20'}
      - {series: 'patrolint_condition_primary{scope="demo", command="status"}', values: '1 1 0 1x17'}
      - {series: 'patrolint_condition_writes{scope="demo", command="status"}', values: '1 1 0 1x17'}
      - {series: 'patrolint_condition_members{scope="demo", command="status"}', values: '1 1 0 0 1x16'}
      - {series: 'patrolint_condition_changes{scope="demo", command="status"}', values: '1 1 0 0 1x16'}
      - {series: 'patrolint_condition_reserve{scope="demo", command="status"}', values: '1 1 0 0 1x16'}
      - {series: 'patrolint_state{scope="demo", command="status"}', values: '0 0 2 1 0x16'}
      - {series: 'patrolint_timestamp_seconds{scope="demo", command="status"}', values: '0+60x20'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []
  - name: every question that stays at no fires its alert, and an outage first
    interval: 1m
    input_series:
      - {series: 'patrolint_condition_dcs{scope="demo", command="status"}', values: '0x20'}
      - {series: 'patrolint_condition_primary{scope="demo", command="status"}', values: '0x20'}
      - {series: 'patrolint_condition_writes{scope="demo", command="status"}', values: '0x20'}
      - {series: 'patrolint_condition_members{scope="demo", command="status"}', values: '0x20'}
      - {series: 'patrolint_condition_changes{scope="demo", command="status"}', values: '0x20'}
      - {series: 'patrolint_condition_reserve{scope="demo", command="status"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PatroniNoSinglePrimary"}', value: 1}
          - {labels: '{alertname="PatroniWritesDown"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PatroniDcsDown"}', value: 1}
          - {labels: '{alertname="PatroniNoSinglePrimary"}', value: 1}
          - {labels: '{alertname="PatroniWritesDown"}', value: 1}
          - {labels: '{alertname="PatroniMemberDown"}', value: 1}
          - {labels: '{alertname="PatroniChangeOverdue"}', value: 1}
          - {labels: '{alertname="PatroniNoFaultTolerance"}', value: 1}
  - name: an answer that stays unknown, and a timer that has stopped
    interval: 1m
    input_series:
      - {series: 'patrolint_condition_writes{scope="demo", command="status"}', values: '2x20'}
      - {series: 'patrolint_state{scope="demo", command="status"}', values: '3x20'}
      - {series: 'patrolint_timestamp_seconds{scope="demo", command="status"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PatrolintUndetermined"}', value: 1}
          - {labels: '{alertname="PatrolintNotRunning"}', value: 1}
