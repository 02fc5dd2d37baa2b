# Alerts on the metrics of nodes; pool-alerts.yml has those of pools. The thresholds suit the default timings (election timeout 500 to
# 1000 ms, heartbeat every 100 ms) and a scrape interval of 15 s; raise them along with yours.
# Each value of the target label `namespace` is judged alone: see docs/operations/monitoring.md, "Several deployments".
groups:
  - name: graft-election
    rules:
      # Nodes are not scraped at the same instant, so for up to one scrape interval after a handover the sum may be 0 or 2
      # though there was one leader at any instant. `for` has to be longer than that.
      # `unless` exempts a namespace that has only observers or learners, as long as they know a leader.
      - alert: GraftNotOneLeader
        expr: >-
          sum by (namespace, cluster) (graft_is_leader) != 1
          unless (max by (namespace, cluster) (graft_is_voter) == 0 and max by (namespace, cluster) (graft_knows_leader) == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has {{ $value }} leaders'
          description: >-
            0: no majority of the voters reach each other, or none may lead; see GraftVoterMissing, GraftWorkFailed and
            GraftMisconfigured. 2: two clusters use one name without seeing each other, or a vote was forgotten with a
            log. If they are separate deployments, give their targets different `namespace` labels.

      - alert: GraftLeaderWithoutWork
        expr: graft_is_leader == 1 and on (namespace, cluster, id) max by (namespace, cluster, id) (graft_work{state=~"failed|failing|stopping"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.id }} leads cluster {{ $labels.cluster }} and gets no work done'
          description: 'Its work has failed on every node, fails again and again, or was told to end and has not returned. Its log says why.'

      - alert: GraftWorkFailed
        expr: max by (namespace, cluster, id) (graft_work{state=~"failed|stopping"}) == 1 unless on (namespace, cluster, id) graft_is_leader == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.id }} of cluster {{ $labels.cluster }} leaves leadership to other nodes: its work has failed'
          description: 'It leads only as a last resort until lead() is called again, or until the work that was told to end has returned.'

      - alert: GraftNoNodes
        expr: >-
          (group by (namespace) (last_over_time(graft_is_leader[1d])) unless group by (namespace) (graft_is_leader))
          or on () absent(graft_is_leader)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'No node of any cluster is scraped{{ with $labels.namespace }} in {{ . }}{{ end }}'

      # Without this, a cluster whose nodes are all gone raises nothing as long as another cluster is scraped.
      - alert: GraftClusterGone
        expr: max by (namespace, cluster) (max_over_time(graft_voters[1h])) unless max by (namespace, cluster) (graft_voters)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No node of cluster {{ $labels.cluster }} is scraped any more'
          description: 'All nodes have ended or closed; their logs say why. This alert ends an hour after the last scrape.'

      - alert: GraftVoterMissing
        expr: >-
          sum by (namespace, cluster) (graft_is_voter) < max by (namespace, cluster) (graft_voters)
          unless (max by (namespace, cluster) (graft_is_voter) == 0 and max by (namespace, cluster) (graft_knows_leader) == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has {{ $value }} voters, fewer than it should'
          description: 'Nobody leads once fewer than a majority of the voters are left.'

      - alert: GraftVotersDisagree
        expr: max by (namespace, cluster) (graft_voters) != min by (namespace, cluster) (graft_voters unless graft_replica_held == 1)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The nodes of cluster {{ $labels.cluster }} differ in how many voters it has'
          description: 'Voters are added and removed one at a time, on every node, before the next.'

      - alert: GraftNoLeaderKnown
        expr: graft_knows_leader == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.id }} of cluster {{ $labels.cluster }} knows no leader'
          description: 'If another node leads, this one is cut off from it.'

      - alert: GraftLeaderFlapping
        expr: max by (namespace, cluster) (increase(graft_leader_changes_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has had {{ $value | humanize }} leaders in 15 minutes'
          description: 'Look at the round trips, the event-loop delay and the time that writes take, then at the timings.'

      - alert: GraftElectionsFail
        expr: sum by (namespace, cluster) (increase(graft_elections_lost_total[10m])) > 10
        labels:
          severity: warning
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has lost {{ $value | humanize }} votes in 10 minutes'

      - alert: GraftHeartbeatSlow
        expr: >-
          histogram_quantile(0.99, sum by (namespace, cluster, id, le) (rate(graft_heartbeat_round_trip_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Heartbeats of {{ $labels.id }} in cluster {{ $labels.cluster }} take {{ $value | humanizeDuration }}'
          description: 'The lease, 452 ms at the default timings, is counted from when a heartbeat was sent.'

      - alert: GraftEventLoopSlow
        expr: max_over_time(graft_event_loop_delay_seconds[5m]) > 0.15
        labels:
          severity: warning
        annotations:
          summary: 'The event loop of {{ $labels.id }} in cluster {{ $labels.cluster }} was {{ $value | humanizeDuration }} late'
          description: 'A leader whose event loop is blocked for as long as its lease stops leading.'

      # Unlike the thresholds above, this one reckons with the timings that are set.
      - alert: GraftTimingsTooTight
        expr: max by (namespace, cluster) (graft_timings_verdict{verdict="tooTight"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The timings of cluster {{ $labels.cluster }} are too tight for what its nodes measure'
          description: 'Leaders will be lost though nothing is broken. `graft tune` says which timings would do, and why.'

      - alert: GraftPersistSlow
        expr: histogram_quantile(0.9, sum by (namespace, cluster, id, le) (increase(graft_persist_seconds_bucket[1h]))) > 0.25
        labels:
          severity: warning
        annotations:
          summary: 'Votes of {{ $labels.id }} in cluster {{ $labels.cluster }} take {{ $value | humanizeDuration }} to write'
          description: 'A vote that is written too late does not count: elections take longer, or fail.'

      - alert: GraftPersistFails
        expr: increase(graft_persist_failures_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.id }} of cluster {{ $labels.cluster }} cannot write its log'
          description: 'It neither votes nor leads until it can: look at the disk.'

      # The second half finds errors that came before the first scrape, which increase() does not see.
      - alert: GraftMisconfigured
        expr: >-
          sum by (namespace, cluster, id, code) (
          increase(graft_errors_total{code=~"DUPLICATE_ID|TOO_MANY_VOTERS|UNLISTED_VOTER|SECOND_LEADER|PLAIN_GRAFT_PEER|TERM_EXHAUSTED|INTERNAL"}[10m]) > 0
          or (graft_errors_total{code=~"DUPLICATE_ID|TOO_MANY_VOTERS|UNLISTED_VOTER|SECOND_LEADER|PLAIN_GRAFT_PEER|TERM_EXHAUSTED|INTERNAL"} > 0
          unless graft_errors_total offset 10m))
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.id }} of cluster {{ $labels.cluster }} reports {{ $labels.code }}'
          description: 'docs/reference/errors.md says for each code what to do.'

      # Only the leader of a schedule exports its metrics. The ranges keep these alerts firing through a change of leader.
      - alert: GraftScheduleFailed
        expr: max by (namespace, cluster, schedule) (max_over_time(graft_schedule_failed[5m])) == 1
        labels:
          severity: critical
        annotations:
          summary: 'A run of schedule {{ $labels.schedule }} in cluster {{ $labels.cluster }} has failed'
          # As a label, the error would start a new alert whenever its text changes.
          description: >-
            {{ with printf "graft_schedule_error_info{namespace=%q,cluster=%q,schedule=%q}" $labels.namespace $labels.cluster $labels.schedule | query }}
            {{- . | first | label "error" }}{{ else }}The log of its leader has the error.{{ end }}

      - alert: GraftScheduleOverdue
        expr: max by (namespace, cluster, schedule) (max_over_time(graft_schedule_overdue_seconds[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: 'A run of schedule {{ $labels.schedule }} in cluster {{ $labels.cluster }} is {{ $value | humanizeDuration }} overdue'
          description: 'Usually the previous run hangs. See docs/operations/health.md, "Schedules".'

      - alert: GraftScheduleSkipped
        expr: abs(time() - max by (namespace, cluster, schedule) (last_over_time(graft_schedule_last_skip_timestamp_seconds[5m]))) < 3600
        labels:
          severity: warning
        annotations:
          summary: 'A run of schedule {{ $labels.schedule }} in cluster {{ $labels.cluster }} was skipped in the past hour'
          description: 'RUN_SKIPPED in the log names the runs. They are not made up.'

      - alert: GraftScheduleBlocked
        expr: max by (namespace, cluster, schedule) (max_over_time(graft_schedule_blocked[2m])) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'No run of schedule {{ $labels.schedule }} in cluster {{ $labels.cluster }} can start'
          description: 'SCHEDULE_BLOCKED in the log of its leader says what to do.'

      - alert: GraftSchedulePaused
        expr: time() - max by (namespace, cluster, schedule) (last_over_time(graft_schedule_paused_timestamp_seconds[5m])) > 86400
        labels:
          severity: warning
        annotations:
          summary: 'Schedule {{ $labels.schedule }} in cluster {{ $labels.cluster }} has been paused for {{ $value | humanizeDuration }}'
          description: 'Its runs wait until `graft schedules resume`. See docs/operations/health.md, "Schedules".'
