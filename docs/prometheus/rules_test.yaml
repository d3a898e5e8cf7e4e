# promtool test rules docs/prometheus/rules_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 15s
tests:
  - name: an election that goes well
    interval: 15s
    input_series:
      - series: redlock_leader_election_master_status{name="ns/a",instance="1"}
        values: 1x20 0x40
      - series: redlock_leader_election_master_status{name="ns/a",instance="2"}
        values: 0x20 1x40
      - series: redlock_leader_election_renewal_duration_seconds_count{name="ns/a",instance="1"}
        values: 0+9x60
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/a",instance="1",le="2.5"}
        values: 0+9x60
      - series: redlock_leader_election_losses_total{name="ns/a",instance="1",reason="gone"}
        values: 3x60
      - series: redlock_leader_election_transitions_total{name="ns/a",instance="1"}
        values: 0x20 1x40
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/a",instance="1",le="0.25"}
        values: 0+9x60
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/a",instance="1",le="+Inf"}
        values: 0+9x60
    alert_rule_test:
      - { alertname: NobodyLeads, eval_time: 10m }
      - { alertname: TwoLead, eval_time: 10m }
      - { alertname: LeaseNotRenewed, eval_time: 10m }
      - { alertname: LeadershipLost, eval_time: 10m }
      - { alertname: LeadershipFlaps, eval_time: 10m }
      - { alertname: SlowRenewals, eval_time: 10m }

  - name: elections that go badly
    interval: 15s
    input_series:
      - series: redlock_leader_election_master_status{name="ns/none",instance="1"}
        values: 0x60
      - series: redlock_leader_election_master_status{name="ns/none",instance="2"}
        values: 0x60
      - series: redlock_leader_election_master_status{name="ns/two",instance="1"}
        values: 1x60
      - series: redlock_leader_election_master_status{name="ns/two",instance="2"}
        values: 1x60
      - series: redlock_leader_election_renewal_duration_seconds_count{name="ns/two",instance="1"}
        values: 0+9x30 271+9x29
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/two",instance="1",le="2.5"}
        values: 0+9x30 270+9x29 # one took longer
      - series: redlock_leader_election_losses_total{name="ns/two",instance="1",reason="gone"}
        values: 0x50 1x10
      - series: redlock_leader_election_transitions_total{name="ns/two",instance="1"}
        values: 0+1x60
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/two",instance="1",le="0.25"}
        values: 0+4x60
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/two",instance="1",le="0.5"}
        values: 0+9x60
      - series: redlock_leader_election_renewal_duration_seconds_bucket{name="ns/two",instance="1",le="+Inf"}
        values: 0+9x60
    alert_rule_test:
      - alertname: NobodyLeads
        eval_time: 45s # it may be a handover
      - alertname: NobodyLeads
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/none, severity: critical }
            exp_annotations: { summary: "ns/none: candidates are running, but there is no leader" }
      - alertname: TwoLead
        eval_time: 45s
      - alertname: TwoLead
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/two, severity: critical }
            exp_annotations: { summary: "ns/two: more than one leader; do all candidates use the same Redis?" }
      - alertname: LeaseNotRenewed
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/two, severity: warning }
            exp_annotations: { summary: "ns/two: a Redis renewal was slow or failed; without OrLease, a leader stops at its RenewDeadline" }
      - alertname: LeadershipLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: { name: ns/two, reason: gone, severity: warning }
            exp_annotations: { summary: "ns/two: a term was lost: gone" }
      - alertname: LeadershipFlaps
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/two, severity: warning }
            exp_annotations: { summary: "ns/two: more than five leader changes in 15 minutes" }
      - alertname: SlowRenewals
        eval_time: 15m
        exp_alerts:
          - exp_labels: { name: ns/two, severity: warning }
            exp_annotations: { summary: "ns/two: Redis is slow" }

  - name: managers whose process exits when its term ends
    interval: 15s
    input_series:
      # The leader loses its lease and is restarted as a follower.
      - series: redlock_leader_election_epoch{name="ns/lost",instance="1"}
        values: 7x20 stale _ 0x100
      - series: redlock_leader_election_released_epoch{name="ns/lost",instance="1"}
        values: 6x20 stale _ 0x100
      - series: redlock_leader_election_epoch{name="ns/lost",instance="2"}
        values: 0x21 8x101
      - series: redlock_leader_election_released_epoch{name="ns/lost",instance="2"}
        values: 0x123
      # The only replica is restarted between two scrapes, and leads again. Its epochs follow the clock.
      - series: redlock_leader_election_epoch{name="ns/alone",instance="1"}
        values: 1798000000000001x20 1798000000000002x102
      - series: redlock_leader_election_released_epoch{name="ns/alone",instance="1"}
        values: 0x123
      # The leader steps down. It is scraped again before the next leader is.
      - series: redlock_leader_election_epoch{name="ns/asked",instance="1"}
        values: 7x20 0x102
      - series: redlock_leader_election_released_epoch{name="ns/asked",instance="1"}
        values: 0x123
      - series: redlock_leader_election_epoch{name="ns/asked",instance="2"}
        values: 0x22 8x100
      - series: redlock_leader_election_released_epoch{name="ns/asked",instance="2"}
        values: 0x22 7x100
      # A rollout without ReleaseOnCancel: the Pod of the leader does not come back.
      - series: redlock_leader_election_epoch{name="ns/rolled",instance="1"}
        values: 7x20 stale
      - series: redlock_leader_election_released_epoch{name="ns/rolled",instance="1"}
        values: 0x20 stale
      - series: redlock_leader_election_epoch{name="ns/rolled",instance="2"}
        values: 0x21 8x101
      - series: redlock_leader_election_released_epoch{name="ns/rolled",instance="2"}
        values: 0x123
      # A candidate of package election outlives its terms, and counts its losses itself.
      - series: redlock_leader_election_epoch{name="ns/elector",instance="1"}
        values: 7x20 0x102
    alert_rule_test:
      - { alertname: LeadershipLost, eval_time: 5m }
      - alertname: LeadershipLost
        eval_time: 7m
        exp_alerts: &exited
          - exp_labels: { name: ns/lost, reason: exited, severity: warning }
            exp_annotations: { summary: "ns/lost: a term was lost: exited" }
          - exp_labels: { name: ns/alone, reason: exited, severity: warning }
            exp_annotations: { summary: "ns/alone: a term was lost: exited" }
      - { alertname: LeadershipLost, eval_time: 19m, exp_alerts: *exited }
      - { alertname: LeadershipLost, eval_time: 22m }
      - { alertname: LeadershipLost, eval_time: 30m }

  - name: leases, some under a name and some without
    interval: 15s
    input_series:
      - series: redlock_lease_losses_total{name="orders",instance="1",reason="unreachable"}
        values: 0x50 2x10
      - series: redlock_lease_losses_total{name="users",instance="1",reason="unreachable"}
        values: 5x60
      - series: redlock_lease_renewals_missed_total{instance="2"}
        values: 0+1x60
      - series: redlock_lease_renewals_missed_total{name="users",instance="1"}
        values: 0x40 1 2 3x18 # during one failover
      - series: redlock_lease_acquire_duration_seconds_count{name="orders",instance="1",result="failed"}
        values: 0+2x60
      - series: redlock_lease_acquire_duration_seconds_count{name="users",instance="1",result="contended"}
        values: 0+2x60
      - series: redlock_lease_renewal_duration_seconds_bucket{name="orders",instance="1",le="0.25"}
        values: 0+4x60
      - series: redlock_lease_renewal_duration_seconds_bucket{name="orders",instance="1",le="0.5"}
        values: 0+9x60
      - series: redlock_lease_renewal_duration_seconds_bucket{name="orders",instance="1",le="+Inf"}
        values: 0+9x60
      - series: redlock_lease_renewal_duration_seconds_bucket{name="users",instance="1",le="0.25"}
        values: 0+9x60
      - series: redlock_lease_renewal_duration_seconds_bucket{name="users",instance="1",le="+Inf"}
        values: 0+9x60
      - series: redlock_lease_events_dropped_total{instance="1"}
        values: 0x30 4x30
    alert_rule_test:
      - { alertname: LeasesLost, eval_time: 5m }
      - { alertname: LeaseRenewalsMissed, eval_time: 2m }
      - { alertname: LeasesCannotBeAcquired, eval_time: 2m }
      - { alertname: SlowLeaseRenewals, eval_time: 0m }
      - alertname: LeasesLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: { name: orders, reason: unreachable, severity: warning }
            exp_annotations: { summary: "orders leases were lost while held: unreachable" }
      - alertname: LeaseRenewalsMissed
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: " leases: too few nodes respond to renewals" }
      - alertname: LeasesCannotBeAcquired
        eval_time: 15m
        exp_alerts:
          - exp_labels: { name: orders, severity: critical }
            exp_annotations: { summary: "orders leases: too few nodes respond to acquisitions" }
      - alertname: SlowLeaseRenewals
        eval_time: 15m
        exp_alerts:
          - exp_labels: { name: orders, severity: warning }
            exp_annotations: { summary: "orders leases: Redis is slow" }
      - alertname: LeaseEventsDropped
        eval_time: 5m
      - alertname: LeaseEventsDropped
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "lease metrics are incomplete: an Observer was too slow" }

  - name: some shards have no leader
    interval: 15s
    input_series:
      - series: redlock_shards_unled{name="ns/a",instance="1"}
        values: 0x20 2x40
    alert_rule_test:
      - { alertname: ShardsUnled, eval_time: 4m }
      - alertname: ShardsUnled
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: critical }
            exp_annotations: { summary: "ns/a: some shards have no leader" }

  - name: a tick did not run
    interval: 15s
    input_series:
      - series: redlock_cron_missed_total{name="ns/a",instance="1"}
        values: 0x20 1x40
    alert_rule_test:
      - { alertname: CronTickMissed, eval_time: 4m }
      - alertname: CronTickMissed
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: warning }
            exp_annotations: { summary: "ns/a: a tick did not run" }

  - name: a run failed
    interval: 15s
    input_series:
      - series: redlock_cron_failed_total{name="ns/a",instance="1"}
        values: 0x20 1x40
    alert_rule_test:
      - { alertname: CronRunFailed, eval_time: 4m }
      - alertname: CronRunFailed
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: warning }
            exp_annotations: { summary: "ns/a: a run failed" }

  - name: no replica can run the job
    interval: 15s
    input_series:
      - series: redlock_cron_blocked{name="ns/a",instance="1"}
        values: 0x20 1x40
    alert_rule_test:
      - { alertname: CronJobBlocked, eval_time: 4m }
      - alertname: CronJobBlocked
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: critical }
            exp_annotations: { summary: "ns/a: no replica can run the job" }

  - name: a run hangs, and keeps the next tick waiting
    interval: 15s
    input_series:
      - series: redlock_cron_stopping_seconds{name="ns/a",instance="1"}
        values: 0+15x60
      - series: redlock_cron_overdue_seconds{name="ns/a",instance="1"}
        values: 0+15x60
    alert_rule_test:
      - alertname: WorkDoesNotStop
        eval_time: 5m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: critical }
            exp_annotations: { summary: "ns/a: work that was told to stop still runs" }
      - { alertname: CronTickOverdue, eval_time: 9m }
      - alertname: CronTickOverdue
        eval_time: 12m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: warning }
            exp_annotations: { summary: "ns/a: a tick has been due for ten minutes" }

  - name: work that was told to stop still runs
    interval: 15s
    input_series:
      - series: redlock_leader_election_stopping_seconds{name="ns/a",instance="1"}
        values: 0x20 0+15x40
    alert_rule_test:
      - { alertname: WorkDoesNotStop, eval_time: 4m }
      - alertname: WorkDoesNotStop
        eval_time: 10m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: critical }
            exp_annotations: { summary: "ns/a: work that was told to stop still runs" }

  - name: a follower lacks Redis, first alone and then together with its leader
    interval: 15s
    input_series:
      - series: redlock_leader_election_follower_lacks_redis{name="ns/a",instance="2"}
        values: 0x4 1x40
      - series: redlock_leader_election_store_missing{name="ns/a",store="redis",instance="1"}
        values: 0x24 1x20
    alert_rule_test:
      - { alertname: FollowerLacksRedis, eval_time: 2m }
      - alertname: FollowerLacksRedis
        eval_time: 5m
        exp_alerts:
          - exp_labels: { name: ns/a, severity: warning }
            exp_annotations: { summary: "ns/a: a follower cannot use Redis, so it would wait for MaxAPIOutage if the leader died" }
      - { alertname: FollowerLacksRedis, eval_time: 10m }

  - name: a leader lives on one store, first briefly and then for long
    interval: 15s
    input_series:
      - series: redlock_leader_election_store_missing{name="ns/a",store="redis",instance="1"}
        values: 0x4 1x4 0x10 1x20 0x20
      - series: redlock_leader_election_store_missing{name="ns/a",store="lease",instance="1"}
        values: 0x60
      - series: redlock_leader_election_store_missing{name="ns/a",store="redis",instance="2"}
        values: 0x60
    alert_rule_test:
      - { alertname: LeaderOnOneStore, eval_time: 2m }
      - alertname: LeaderOnOneStore
        eval_time: 9m
        exp_alerts:
          - exp_labels: { name: ns/a, store: redis, severity: warning }
            exp_annotations: { summary: "ns/a: the leader cannot use Redis, and depends on its Lease" }
      - { alertname: LeaderOnOneStore, eval_time: 12m }
