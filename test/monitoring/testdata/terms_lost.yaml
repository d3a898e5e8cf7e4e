# Cases for promtool. dashboard_test.go writes shown.yaml, which records the dashboard's query as "shown".
# The query's window is one minute, so the sum of its evaluations is the number of losses. No loss falls on a full minute, where
# Prometheus 2 would include it in two windows.
rule_files: [shown.yaml]
evaluation_interval: 1m
tests:
  - name: a manager exits, and restarts as a follower
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x20 stale 0x100 }
      - { series: 'redlock_leader_election_losses_total{name="a",instance="1",reason="gone"}', values: 0x20 stale 0x100 }
      - { series: 'redlock_leader_election_epoch{name="a",instance="2"}', values: 0x21 8x100 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="2"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: [{ labels: '{name="a",reason="exited"}', value: 1 }]

  - name: the restart takes six minutes
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x20 stale _x24 0x76 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="2"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: [{ labels: '{name="a",reason="exited"}', value: 1 }]

  - name: the only replica restarts between two scrapes, twice
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 1798000000000001x21 1798000000000002x11 1798000000000003x88 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="1"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: [{ labels: '{name="a",reason="exited"}', value: 2 }]

  - name: the loss is scraped before the manager exits
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 0x2 stale 0x96 }
      - { series: 'redlock_leader_election_losses_total{name="a",instance="1",reason="gone"}', values: 0x21 1x2 stale 0x96 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="2"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: [{ labels: '{name="a",reason="gone"}', value: 1 }]

  - name: one manager's loss is scraped, and its successor's is not
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 0x2 stale 0x96 }
      - { series: 'redlock_leader_election_losses_total{name="a",instance="1",reason="gone"}', values: 0x21 1x2 stale 0x96 }
      - { series: 'redlock_leader_election_epoch{name="a",instance="2"}', values: 0x21 8 0x99 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="2"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: [{ labels: '{name="a",reason="gone"}', value: 1 }, { labels: '{name="a",reason="exited"}', value: 1 }]

  - name: a candidate of package election survives its loss
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 0x100 }
      - { series: 'redlock_leader_election_losses_total{name="a",instance="1",reason="gone"}', values: 0x21 1x100 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: [{ labels: '{name="a",reason="gone"}', value: 1 }]

  - name: a candidate of package election steps down
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 0x100 }
      - { series: 'redlock_leader_election_losses_total{name="a",instance="1",reason="gone"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: []

  - name: a manager steps down, and its successor is scraped 45 s later
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 0x100 }
      - { series: 'redlock_leader_election_epoch{name="a",instance="2"}', values: 0x24 8x97 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="2"}', values: 0x24 7x97 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: []

  - name: a rollout removes the leader's Pod
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 stale }
      - { series: 'redlock_leader_election_epoch{name="a",instance="2"}', values: 0x21 8x100 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="2"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: []

  - name: scrapes of the leader fail for a minute
    interval: 15s
    input_series:
      - { series: 'redlock_leader_election_epoch{name="a",instance="1"}', values: 7x21 stale _x3 7x96 }
      - { series: 'redlock_leader_election_released_epoch{name="a",instance="1"}', values: 0x122 }
    promql_expr_test:
      - expr: round(sum_over_time(shown[30m]))
        eval_time: 30m
        exp_samples: []
