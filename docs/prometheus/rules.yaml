# Alerts for elections (election.Config.Registerer) and for leases (package redlockprom). Thresholds assume the default
# durations: LeaseDuration 15 s, RenewDeadline 10 s, RetryPeriod 2 s, OperationTimeout 500 ms. docs/operating.md says what to do.
#
# The labels cluster and namespace come from the scrape, and keep installations apart. Both are optional.
# Histogram rules query the classic form, and after "or" the native form, which needs Prometheus 2.40 or later.
groups:
  - name: leader-election
    rules:
      - alert: NobodyLeads
        expr: sum by (cluster, namespace, name) (redlock_leader_election_master_status) == 0
        for: 1m # longer than LeaseDuration
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }}: candidates are running, but there is no leader"
      - alert: TwoLead
        expr: sum by (cluster, namespace, name) (redlock_leader_election_master_status) > 1
        for: 1m # scrapes are not simultaneous, so a handover can look like two leaders
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }}: more than one leader; do all candidates use the same Redis?"
      - alert: LeaderOnOneStore
        expr: max by (cluster, namespace, name, store) (redlock_leader_election_store_missing{store="lease"}) > 0
        for: 30s # the term ends a few seconds before MaxAPIOutage, 2m; so scrape and evaluate at least every 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }}: the leader cannot renew its Kubernetes Lease, and will stop within MaxAPIOutage"
      - alert: LeaderOnOneStore
        expr: max by (cluster, namespace, name, store) (redlock_leader_election_store_missing{store="redis"}) > 0
        for: 2m # longer than a Redis failover
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: the leader cannot use Redis, and depends on its Lease"
      - alert: FollowerLacksRedis
        expr: |-
          max by (cluster, namespace, name) (redlock_leader_election_follower_lacks_redis) > 0
          unless max by (cluster, namespace, name) (redlock_leader_election_store_missing{store="redis"}) > 0
        for: 2m # if the leader lacks Redis too, LeaderOnOneStore says so
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: a follower cannot use Redis, so it would wait for MaxAPIOutage if the leader died"
      - alert: LeaseNotRenewed
        expr: |-
          sum by (cluster, namespace, name) (increase(redlock_leader_election_renewal_duration_seconds_count[5m]))
          - sum by (cluster, namespace, name) (increase(redlock_leader_election_renewal_duration_seconds_bucket{le="2.5"}[5m])) > 0.5
          or histogram_count(sum by (cluster, namespace, name) (increase(redlock_leader_election_renewal_duration_seconds[5m])))
          * histogram_fraction(2.5, +Inf, sum by (cluster, namespace, name) (increase(redlock_leader_election_renewal_duration_seconds[5m]))) > 0.5
        labels:
          severity: warning
        annotations: # more than a RetryPeriod
          summary: "{{ $labels.name }}: a Redis renewal was slow or failed; without OrLease, a leader stops at its RenewDeadline"
      - alert: LeadershipLost
        expr: sum by (cluster, namespace, name, reason) (increase(redlock_leader_election_losses_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: a term was lost: {{ $labels.reason }}"
      # A redlockctrl manager exits before its loss counter is scraped. So this rule finds an instance that comes back without
      # its epoch, and excludes terms that the next leader reports as released.
      - alert: LeadershipLost
        expr: |-
          max by (cluster, namespace, name) (min_over_time((redlock_leader_election_epoch > 0)[15m:15s]) != redlock_leader_election_epoch)
          > max by (cluster, namespace, name) (max_over_time(redlock_leader_election_released_epoch[20m]))
        for: 1m # until the next leader is scraped
        labels:
          severity: warning
          reason: exited
        annotations:
          summary: "{{ $labels.name }}: a term was lost: exited"
      - alert: LeadershipFlaps
        expr: max by (cluster, namespace, name) (increase(redlock_leader_election_transitions_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: more than five leader changes in 15 minutes"
      - alert: SlowRenewals
        expr: |-
          histogram_quantile(0.99, sum by (cluster, namespace, name, le) (rate(redlock_leader_election_renewal_duration_seconds_bucket[15m]))) > 0.25
          or histogram_quantile(0.99, sum by (cluster, namespace, name) (rate(redlock_leader_election_renewal_duration_seconds[15m]))) > 0.25
        labels:
          severity: warning
        annotations: # half of OperationTimeout
          summary: "{{ $labels.name }}: Redis is slow"

  # The label name requires redlockprom.Config.Name.
  - name: leases
    rules:
      - alert: LeasesLost
        expr: sum by (cluster, namespace, name, reason) (increase(redlock_lease_losses_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} leases were lost while held: {{ $labels.reason }}"
      - alert: LeaseRenewalsMissed
        expr: sum by (cluster, namespace, name) (increase(redlock_lease_renewals_missed_total[2m])) > 0
        for: 5m # longer than a Redis failover
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} leases: too few nodes respond to renewals"
      - alert: LeasesCannotBeAcquired
        expr: |-
          sum by (cluster, namespace, name) (increase(redlock_lease_acquire_duration_seconds_count{result="failed"}[2m])) > 0
          or histogram_count(sum by (cluster, namespace, name) (increase(redlock_lease_acquire_duration_seconds{result="failed"}[2m]))) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }} leases: too few nodes respond to acquisitions"
      - alert: SlowLeaseRenewals
        expr: |-
          histogram_quantile(0.99, sum by (cluster, namespace, name, le) (rate(redlock_lease_renewal_duration_seconds_bucket[15m]))) > 0.25
          or histogram_quantile(0.99, sum by (cluster, namespace, name) (rate(redlock_lease_renewal_duration_seconds[15m]))) > 0.25
        labels:
          severity: warning
        annotations: # half of OperationTimeout
          summary: "{{ $labels.name }} leases: Redis is slow"
      - alert: LeaseEventsDropped
        expr: sum by (cluster, namespace) (increase(redlock_lease_events_dropped_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "lease metrics are incomplete: an Observer was too slow"

  - name: shards
    rules:
      - alert: ShardsUnled
        expr: min by (cluster, namespace, name) (redlock_shards_unled) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }}: some shards have no leader"

  - name: cron
    rules:
      - alert: CronTickMissed
        expr: |-
          sum by (cluster, namespace, name) (
            redlock_cron_missed_total > 0 unless redlock_cron_missed_total offset 15m # also right after a start
            or increase(redlock_cron_missed_total[15m])
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: a tick did not run"
      - alert: CronRunFailed
        expr: |-
          sum by (cluster, namespace, name) (
            redlock_cron_failed_total > 0 unless redlock_cron_failed_total offset 15m # also right after a start
            or increase(redlock_cron_failed_total[15m])
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: a run failed"
      - alert: CronJobBlocked
        expr: min by (cluster, namespace, name) (redlock_cron_blocked) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }}: no replica can run the job"
      - alert: CronTickOverdue
        expr: min by (cluster, namespace, name) (redlock_cron_overdue_seconds) > 600
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }}: a tick has been due for ten minutes"

  - name: work
    rules:
      - alert: WorkDoesNotStop
        expr: |-
          max by (cluster, namespace, name) (
            redlock_leader_election_stopping_seconds > 60 or redlock_shards_stopping_seconds > 60 or redlock_cron_stopping_seconds > 60
          )
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }}: work that was told to stop still runs"
