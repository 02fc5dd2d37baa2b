# Alerts on the metrics of pools: of their voters, which `graft voters --http` serves, and of their members.
# Each value of the target label `namespace` is judged alone: see docs/operations/monitoring.md, "Several deployments".
groups:
  - name: graft-election-pools
    rules:
      - alert: GraftVotersOneLossFromOutage
        expr: >-
          sum by (namespace) (graft_voter_votes) <= floor(max by (namespace) (graft_voter_list_size) / 2) + 1
          and max by (namespace) (graft_voter_list_size) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Only {{ $value }} voters of the pools vote: with one more loss, no service has a leader'
          description: 'Start the others again; `graft voters status` names them. If fewer than a majority vote, nobody leads now.'

      - alert: GraftPoolVoterMissing
        expr: sum by (namespace) (graft_voter_votes) < max by (namespace) (graft_voter_list_size)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Only {{ $value }} voters of the pools vote, fewer than there should be'
          description: '`graft voters status` names the others.'

      - alert: GraftVoterNotInStep
        expr: >-
          (sum by (namespace, voter) (graft_voter_led_elections) or 0 * max by (namespace, voter) (graft_voter_votes == 1))
          < on (namespace) group_left () quantile by (namespace) (0.5, sum by (namespace, voter) (graft_voter_led_elections))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Voter {{ $labels.voter }} supports fewer leaders than the other voters'
          description: 'Check its connection to NATS. Restart no other voter until it is in step.'

      - alert: GraftVoterWithoutSeat
        expr: max by (namespace, voter, membership) (graft_voter_membership{membership=~"joining|replaced"}) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Voter {{ $labels.voter }} runs and does not vote: it is {{ $labels.membership }}'
          description: 'joining: a majority of the voters has to be there without it. replaced: stop it, another directory has its seat.'

      # A voter that is gone shows nothing, so the sum above has no value once all are. Pools on JetStream need no voters.
      - alert: GraftNoVoters
        expr: >-
          (group by (namespace) (last_over_time(graft_voter_votes[1d])) unless group by (namespace) (graft_voter_votes))
          or on () (absent(graft_voter_votes) unless on () max(max_over_time(graft_pool_voters[1h])) == 0)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No voter of the pools is scraped{{ with $labels.namespace }} in {{ . }}{{ end }}'
          description: 'If none runs, no service that leads through a pool has a leader.'

      - alert: GraftPoolWithoutLeader
        expr: max by (namespace, pool) (graft_voter_elections) > max by (namespace, pool) (graft_voter_led_elections)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'An election of pool {{ $labels.pool }} has no leader'
          description: 'Members wait and nobody is elected, or the work of each has failed: `graft status --pool` names it.'

      # The members' own view, which is the only one on JetStream. It needs every member to be scraped.
      - alert: GraftPoolNotOneLeader
        expr: sum by (namespace, pool, election) (graft_pool_is_leader) != 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Election {{ $labels.election }} of pool {{ $labels.pool }} has {{ $value }} leaders'
          description: '0: `graft status --pool` says why. 2: the members use different buckets or voters, or two deployments share a `namespace` label.'

      # A pool without members has no elections, so the two alerts above have no value for it.
      - alert: GraftPoolGone
        expr: >-
          max by (namespace, pool) (max_over_time(graft_voter_members[1h]) > 0 or max_over_time(graft_pool_voters[1h]))
          unless max by (namespace, pool) (graft_voter_members > 0 or graft_pool_voters)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Pool {{ $labels.pool }} has no members any more'
          description: 'Nobody does its work. This alert ends an hour after the last member was seen.'

      # The median, because a single voter may have missed a release.
      - alert: GraftPoolWithoutCandidate
        expr: quantile by (namespace, pool) (0.5, graft_voter_orphaned_elections) >= 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The last candidate of an election of pool {{ $labels.pool }} is dead or drained'
          description: '`graft status --pool` names it. See docs/operations/health.md, "Work without a candidate".'

      # An election that disappeared together with its member, which has not come back, while the rest of the pool runs.
      # The members' metrics cannot tell a crash from a clean stop. An election that a running member leaves does not count,
      # nor one that existed for less than one of the past two hours, such as that of a one-shot job.
      - alert: GraftPoolElectionGone
        expr: >-
          group by (namespace, pool, election) (
          max_over_time((graft_pool_is_leader offset 2m unless on (namespace, pool, member) graft_pool_voters)[1h:2m])
          unless on (namespace, pool, member) graft_pool_voters)
          unless on (namespace, pool, election) graft_pool_is_leader
          and count_over_time((group by (namespace, pool, election) (graft_pool_is_leader))[2h:5m]) >= 12
          and on (namespace, pool) graft_pool_voters
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The last member that took part in {{ $labels.election }} in pool {{ $labels.pool }} is gone'
          description: 'Start it again, unless you have retired the work. This alert ends after an hour in either case.'

      - alert: GraftPoolWorkFails
        expr: max by (namespace, pool, member, election) (graft_pool_work_fails) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The work of {{ $labels.member }} for {{ $labels.election }} in pool {{ $labels.pool }} fails'
          description: 'Another member leads once it has failed too often. Its log says why.'

      # In the alerts below, the second half finds errors that came before the first scrape, which increase() does not see.
      - alert: GraftVoterError
        expr: >-
          sum by (namespace, voter, code) (
          increase(graft_voter_errors_total{code=~"DUPLICATE_ID|FOREIGN_VOTER|LOG_WRITE_FAILED|INTERNAL"}[10m]) > 0
          or (graft_voter_errors_total{code=~"DUPLICATE_ID|FOREIGN_VOTER|LOG_WRITE_FAILED|INTERNAL"} > 0
          unless graft_voter_errors_total offset 10m))
        labels:
          severity: critical
        annotations:
          summary: 'Voter {{ $labels.voter }} reports {{ $labels.code }}'
          description: 'docs/reference/errors.md says for each code what to do.'

      - alert: GraftPoolMisconfigured
        expr: >-
          sum by (namespace, pool, code) (
          increase(graft_pool_errors_total{code=~"BUCKET_DIFFERS|BUCKET_UNFIT|FOREIGN_VOTER|INTERNAL"}[10m]) > 0
          or (graft_pool_errors_total{code=~"BUCKET_DIFFERS|BUCKET_UNFIT|FOREIGN_VOTER|INTERNAL"} > 0
          unless graft_pool_errors_total offset 10m))
        labels:
          severity: critical
        annotations:
          summary: 'Members of pool {{ $labels.pool }} report {{ $labels.code }}'
          description: 'docs/reference/errors.md says for each code what to do.'

      - alert: GraftPoolStoreUnreliable
        expr: >-
          sum by (namespace, pool, code) (
          increase(graft_pool_errors_total{code=~"BUCKET_RECREATED|BUCKET_ONE_REPLICA|BUCKET_SILENT|VOTERS_SILENT"}[10m]) > 0
          or (graft_pool_errors_total{code=~"BUCKET_RECREATED|BUCKET_ONE_REPLICA|BUCKET_SILENT|VOTERS_SILENT"} > 0
          unless graft_pool_errors_total offset 10m))
        labels:
          severity: warning
        annotations:
          summary: 'Members of pool {{ $labels.pool }} report {{ $labels.code }}'
          description: 'The bucket or the voters were lost, unreachable or too slow for a member, or are not replicated. If that member also reports EVENT_LOOP_BLOCKED, its own event loop is the likely cause. See docs/reference/errors.md.'

      # Only the leader of a schedule exports its metrics. The ranges keep these alerts firing through a change of leader.
      - alert: GraftPoolScheduleFailed
        expr: max by (namespace, pool, schedule) (max_over_time(graft_pool_schedule_failed[5m])) == 1
        labels:
          severity: critical
        annotations:
          summary: 'A run of schedule {{ $labels.schedule }} in pool {{ $labels.pool }} has failed'
          # As a label, the error would start a new alert whenever its text changes.
          description: >-
            {{ with printf "graft_pool_schedule_error_info{namespace=%q,pool=%q,schedule=%q}" $labels.namespace $labels.pool $labels.schedule | query }}
            {{- . | first | label "error" }}{{ else }}The log of its leader has the error.{{ end }}

      - alert: GraftPoolScheduleOverdue
        expr: max by (namespace, pool, schedule) (max_over_time(graft_pool_schedule_overdue_seconds[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: 'A run of schedule {{ $labels.schedule }} in pool {{ $labels.pool }} is {{ $value | humanizeDuration }} overdue'
          description: 'Usually the previous run hangs. See docs/operations/health.md, "Schedules".'

      - alert: GraftPoolScheduleSkipped
        expr: abs(time() - max by (namespace, pool, schedule) (last_over_time(graft_pool_schedule_last_skip_timestamp_seconds[5m]))) < 3600
        labels:
          severity: warning
        annotations:
          summary: 'A run of schedule {{ $labels.schedule }} in pool {{ $labels.pool }} was skipped in the past hour'
          description: 'RUN_SKIPPED in the log names the runs. They are not made up.'

      - alert: GraftPoolScheduleBlocked
        expr: max by (namespace, pool, schedule) (max_over_time(graft_pool_schedule_blocked[2m])) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'No run of schedule {{ $labels.schedule }} in pool {{ $labels.pool }} can start'
          description: 'SCHEDULE_BLOCKED in the log of its leader says what to do.'

      - alert: GraftPoolSchedulePaused
        expr: time() - max by (namespace, pool, schedule) (last_over_time(graft_pool_schedule_paused_timestamp_seconds[5m])) > 86400
        labels:
          severity: warning
        annotations:
          summary: 'Schedule {{ $labels.schedule }} in pool {{ $labels.pool }} has been paused for {{ $value | humanizeDuration }}'
          description: 'Its runs wait until `graft schedules resume`. See docs/operations/health.md, "Schedules".'

      # The alerts above see only the few schedules that each shard of a group names. This count also has those that are being retried.
      - alert: GraftPoolScheduleGroupFailing
        expr: max by (namespace, pool, group) (max_over_time(graft_pool_schedule_group_failing[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Schedules of group {{ $labels.group }} in pool {{ $labels.pool }} keep failing'
          description: '`graft schedules list` shows them. See docs/operations/health.md, "Schedules".'
