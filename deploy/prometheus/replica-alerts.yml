# Alerts on the logs of replicas and hosts, and of `graft kv`. Those in alerts.yml watch their election.
# Each value of the target label `namespace` is judged alone: see docs/operations/monitoring.md, "Several deployments".
groups:
  - name: graft-election-replicas
    rules:
      - alert: GraftReplicaDoesNotCount
        expr: >-
          graft_replica_counts == 0 unless ignoring (role) graft_replica_role{role=~"learner|removed"} == 1
          unless graft_replica_held == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Replica {{ $labels.id }} of {{ $labels.cluster }} runs, and does not count for a majority'
          description: 'It is joining or catching up, or its disk refuses writes. Restart no other replica until it counts.'

      - alert: GraftReplicaHeld
        expr: graft_replica_held == 1
        labels:
          severity: critical
        annotations:
          summary: 'Replica {{ $labels.id }} of {{ $labels.cluster }} was recovered beside a working cluster, and waits'
          description: 'Decide which cluster to keep: docs/operations/recovery.md, "A recovered node is held".'

      # GraftVoterMissing covers the voters.
      - alert: GraftLearnerSilent
        expr: max by (namespace, cluster, member) (graft_member_active{role!="voter"}) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Member {{ $labels.member }} of {{ $labels.cluster }} does not answer the leader'
          description: 'It has no vote. Start it, or remove it with `graft members remove`.'

      - alert: GraftReplicasOneLossFromOutage
        expr: >-
          sum by (namespace, cluster) (graft_replica_counts) <= floor(max by (namespace, cluster) (graft_voters) / 2) + 1
          and sum by (namespace, cluster) (graft_replica_counts) < max by (namespace, cluster) (graft_voters)
          unless (max by (namespace, cluster) (graft_is_voter) == 0 and max by (namespace, cluster) (graft_knows_leader) == 1)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Only {{ $value }} replicas of {{ $labels.cluster }} count: with one more loss, nothing can be changed'
          description: 'Bring the others back; `graft status` names them.'

      # Replicas are not scraped at one instant. So each is compared with what was committed a minute before.
      - alert: GraftReplicaBehind
        expr: >-
          (graft_replica_applied_index unless graft_replica_held == 1)
          < on (namespace, cluster) group_left () max by (namespace, cluster) (graft_replica_commit_index offset 1m unless graft_replica_held == 1)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Replica {{ $labels.id }} of {{ $labels.cluster }} is more than a minute behind'
          description: 'Reads on it fail. Look at its disk, and at its connection to the leader.'

      - alert: GraftReplicaDiverged
        expr: graft_replica_diverged_index > 0
        labels:
          severity: critical
        annotations:
          summary: 'Replica {{ $labels.id }} of {{ $labels.cluster }} differs from other replicas'
          description: 'Its log names the entry. Fix the code, and refill it: docs/operations/recovery.md, "A replica differs".'

      - alert: GraftReplicasCommitNothing
        expr: >-
          graft_replica_commit_index < (graft_replica_last_index offset 1m)
          and on (namespace, cluster, id) graft_is_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.id }} leads {{ $labels.cluster }}, and its entries are not committed'
          description: 'Heartbeats reach a majority, and entries do not. Look at the disks, and at limits on the size of messages.'

      # Each replica has its own limit, so the one with the least room counts.
      - alert: GraftMapNearlyFull
        expr: max by (namespace, cluster) (graft_map_bytes / graft_map_max_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The map of {{ $labels.cluster }} has reached {{ $value | humanizePercentage }} of its size limit'
          description: 'Delete keys, or raise the limit: docs/operations/recovery.md, "The map is full".'

      # A write is refused if it would exceed the limit, so a full map stays just below it.
      - alert: GraftMapFull
        expr: max by (namespace, cluster) (graft_map_bytes / graft_map_max_bytes) > 0.98
        labels:
          severity: critical
        annotations:
          summary: 'The map of {{ $labels.cluster }} is full: writes that enlarge it fail with MAP_FULL'
          description: 'Reads and deletes still work. See docs/operations/recovery.md, "The map is full".'

      - alert: GraftDiskNearlyFull
        expr: graft_replica_disk_usage_ratio > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Replica {{ $labels.id }} of {{ $labels.cluster }} needs {{ $value | humanizePercentage }} of its disk space'
          description: 'Writes are refused when a majority reaches 100%. See docs/operations/recovery.md, "The disk is full".'

      # A replica that closes takes its metrics along. GraftVoterMissing or GraftClusterGone fires then.
      - alert: GraftStateMachineFailed
        expr: >-
          sum by (namespace, cluster, id) (
          increase(graft_errors_total{code=~"STATE_MACHINE_FAILED"}[10m]) > 0
          or (graft_errors_total{code=~"STATE_MACHINE_FAILED"} > 0
          unless graft_errors_total offset 10m))
        labels:
          severity: critical
        annotations:
          summary: 'The state machine of replica {{ $labels.id }} of {{ $labels.cluster }} has failed'
          description: 'One of its methods threw, or returned something unusable. The log of the replica names the method.'

      - alert: GraftGroupFailed
        expr: graft_host_group_failed == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Group {{ $labels.group }} has failed on host {{ $labels.id }} of {{ $labels.cluster }}: {{ $labels.code }}'
          description: 'The log of the host says why. See docs/operations/recovery.md, "Hosts".'

      - alert: GraftGroupsUnhealthy
        expr: graft_host_unhealthy_groups{problem!="failed"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} groups on host {{ $labels.id }} of {{ $labels.cluster }} have the problem {{ $labels.problem }}'
          description: '`graft status` names them. Restart no other host until they are healthy.'

      - alert: GraftGroupsNearLimit
        expr: max by (namespace, cluster) (graft_host_listed_groups / (graft_host_max_listed_groups or graft_host_max_groups)) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.cluster }} has {{ $value | humanizePercentage }} of the groups that it can list'
          description: 'At the limit, new groups fail with TOO_MANY_GROUPS. Remove groups. Without copies, you can also raise maxGroups and the memory.'

      - alert: GraftHostNearLimit
        expr: graft_host_local_groups / graft_host_max_groups > 0.9 and graft_host_max_listed_groups > graft_host_max_groups
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Host {{ $labels.id }} of {{ $labels.cluster }} has {{ $value | humanizePercentage }} of the copies that maxGroups allows'
          description: 'At the limit, it takes no new groups and no part in repairs. Add hosts, or raise maxGroups and the memory.'

      # Every step of a move changes the copies of some host.
      - alert: GraftGroupMovesStalled
        expr: max by (namespace, cluster) (graft_host_moving_groups) > 0 and max by (namespace, cluster) (changes(graft_host_copies[5m])) == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} groups of {{ $labels.cluster }} are not at their target, and no copy has moved for 30 minutes'
          description: '`graft groups list` shows what they are waiting for.'
