# `promtool test rules`: each alert fires on the story that it is for, and not on the one beside it.
rule_files:
  - ../../../deploy/prometheus/alerts.yml
  - ../../../deploy/prometheus/pool-alerts.yml
  - ../../../deploy/prometheus/replica-alerts.yml
evaluation_interval: 15s
tests:
  - name: nobody leads
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '1x3 0x20' }
      - { series: 'graft_is_leader{cluster="jobs",id="b"}', values: '0x23' }
    alert_rule_test:
      - eval_time: 1m
        alertname: GraftNotOneLeader
      - eval_time: 3m
        alertname: GraftNotOneLeader
        exp_alerts:
          - exp_labels: { cluster: jobs, severity: critical }
            exp_annotations:
              summary: 'Cluster jobs has 0 leaders'
              description: >-
                0: no majority of the voters reach each other, or none may lead; see GraftVoterMissing, GraftWorkFailed and
                GraftMisconfigured. 2: two clusters use one name without seeing each other, or a vote was forgotten with a
                log. If they are separate deployments, give their targets different `namespace` labels.

  - name: a handover that scrapes see at different times is no fault, and one cluster does not speak for the other
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '1x4 0x20' }
      - { series: 'graft_is_leader{cluster="jobs",id="b"}', values: '0x3 1x21' }
      - { series: 'graft_is_leader{cluster="mail",id="a"}', values: '0x24' }
      - { series: 'graft_is_leader{cluster="mail",id="b"}', values: '1x24' }
    alert_rule_test:
      - { eval_time: 1m, alertname: GraftNotOneLeader }
      - { eval_time: 4m, alertname: GraftNotOneLeader }

  - name: two lead for longer
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '1x20' }
      - { series: 'graft_is_leader{cluster="jobs",id="b"}', values: '1x20' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GraftNotOneLeader",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ value: 1 }]

  - name: a leader whose work fails again and again, and one whose work fails for a moment
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '1x40' }
      - { series: 'graft_work{cluster="jobs",id="a",state="failing"}', values: '1x40' }
      - { series: 'graft_work{cluster="jobs",id="a",state="running"}', values: '0x40' }
      - { series: 'graft_is_leader{cluster="mail",id="a"}', values: '1x40' }
      - { series: 'graft_work{cluster="mail",id="a",state="failing"}', values: '0x3 1 1 0x36' }
    promql_expr_test:
      - expr: count by (cluster, id) (ALERTS{alertname="GraftLeaderWithoutWork",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{cluster="jobs",id="a"}', value: 1 }]
      - expr: ALERTS{alertname="GraftWorkFailed"}
        eval_time: 9m

  - name: a node that leads as a last resort, since the work has failed on every node
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '1x40' }
      - { series: 'graft_work{cluster="jobs",id="a",state="failed"}', values: '1x40' }
    promql_expr_test:
      - expr: count by (cluster, id) (ALERTS{alertname="GraftLeaderWithoutWork",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{cluster="jobs",id="a"}', value: 1 }]

  - name: a node that does not stand for election since its work has failed
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '0x40' }
      - { series: 'graft_work{cluster="jobs",id="a",state="failed"}', values: '1x40' }
      - { series: 'graft_is_leader{cluster="jobs",id="b"}', values: '1x40' }
      - { series: 'graft_work{cluster="jobs",id="b",state="failed"}', values: '0x40' }
    promql_expr_test:
      - expr: count by (cluster, id) (ALERTS{alertname="GraftWorkFailed",alertstate="firing"})
        eval_time: 9m
        exp_samples: [{ labels: '{cluster="jobs",id="a"}', value: 1 }]
      - expr: ALERTS{alertname="GraftLeaderWithoutWork"}
        eval_time: 9m

  - name: nothing is scraped any more
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="jobs",id="a"}', values: '1x3 _x40' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GraftNoNodes",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ value: 1 }]

  - name: one of three voters is gone, an observer does not stand in for it
    interval: 15s
    input_series:
      - { series: 'graft_is_voter{cluster="jobs",id="a"}', values: '1x40' }
      - { series: 'graft_is_voter{cluster="jobs",id="b"}', values: '1x40' }
      - { series: 'graft_is_voter{cluster="jobs",id="web"}', values: '0x40' }
      - { series: 'graft_voters{cluster="jobs",id="a"}', values: '3x40' }
      - { series: 'graft_voters{cluster="jobs",id="b"}', values: '3x40' }
      - { series: 'graft_voters{cluster="jobs",id="web"}', values: '3x40' }
    alert_rule_test:
      - eval_time: 7m
        alertname: GraftVoterMissing
        exp_alerts:
          - exp_labels: { cluster: jobs, severity: warning }
            exp_annotations:
              summary: 'Cluster jobs has 2 voters, fewer than it should'
              description: 'Nobody leads once fewer than a majority of the voters are left.'
      - { eval_time: 7m, alertname: GraftVotersDisagree }

  - name: a list of voters that was changed on one node alone
    interval: 15s
    input_series:
      - { series: 'graft_voters{cluster="jobs",id="a"}', values: '3x100' }
      - { series: 'graft_voters{cluster="jobs",id="b"}', values: '4x100' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GraftVotersDisagree",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ value: 1 }]

  - name: one node is cut off
    interval: 15s
    input_series:
      - { series: 'graft_knows_leader{cluster="jobs",id="a"}', values: '1x20' }
      - { series: 'graft_knows_leader{cluster="jobs",id="b"}', values: '1x3 0x17' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GraftNoLeaderKnown",alertstate="firing",id="b"})
        eval_time: 4m
        exp_samples: [{ value: 1 }]
      - expr: count(ALERTS{alertname="GraftNoLeaderKnown",id="a"})
        eval_time: 4m

  - name: leaders come and go; a deployment of three is not that
    interval: 1m
    input_series:
      - { series: 'graft_leader_changes_total{cluster="jobs",id="a"}', values: '1+1x20' }
      - { series: 'graft_leader_changes_total{cluster="mail",id="a"}', values: '1x5 2 3 4 4x12' }
    promql_expr_test:
      - expr: ALERTS{alertname="GraftLeaderFlapping",alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - { labels: 'ALERTS{alertname="GraftLeaderFlapping",alertstate="firing",cluster="jobs",severity="warning"}', value: 1 }

  - name: votes are lost over and over
    interval: 1m
    input_series:
      - { series: 'graft_elections_lost_total{cluster="jobs",id="a"}', values: '0+1x20' }
      - { series: 'graft_elections_lost_total{cluster="jobs",id="b"}', values: '0+1x20' }
      - { series: 'graft_elections_lost_total{cluster="mail",id="a"}', values: '0x10 1x10' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GraftElectionsFail",alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{cluster="jobs"}', value: 1 }]

  - name: heartbeats that take longer than a fifth of the lease
    interval: 15s
    input_series:
      - { series: 'graft_heartbeat_round_trip_seconds_bucket{cluster="jobs",id="a",le="0.1"}', values: '0+50x60' }
      - { series: 'graft_heartbeat_round_trip_seconds_bucket{cluster="jobs",id="a",le="0.25"}', values: '0+100x60' }
      - { series: 'graft_heartbeat_round_trip_seconds_bucket{cluster="jobs",id="a",le="+Inf"}', values: '0+100x60' }
      - { series: 'graft_heartbeat_round_trip_seconds_bucket{cluster="jobs",id="b",le="0.1"}', values: '0+100x60' }
      - { series: 'graft_heartbeat_round_trip_seconds_bucket{cluster="jobs",id="b",le="0.25"}', values: '0+100x60' }
      - { series: 'graft_heartbeat_round_trip_seconds_bucket{cluster="jobs",id="b",le="+Inf"}', values: '0+100x60' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftHeartbeatSlow",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: '{id="a"}', value: 1 }]

  - name: an event loop that was late once in five minutes
    interval: 15s
    input_series:
      - { series: 'graft_event_loop_delay_seconds{cluster="jobs",id="a"}', values: '0.001x5 0.2 0.001x60' }
      - { series: 'graft_event_loop_delay_seconds{cluster="jobs",id="b"}', values: '0.02x60' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftEventLoopSlow",alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{id="a"}', value: 1 }]
      - expr: count by (id) (ALERTS{alertname="GraftEventLoopSlow"})
        eval_time: 8m

  - name: timings that stay too tight in one cluster, and in another for a moment
    interval: 1m
    input_series:
      - { series: 'graft_timings_verdict{cluster="jobs",id="a",verdict="tooTight"}', values: '0x5 1x30' }
      - { series: 'graft_timings_verdict{cluster="jobs",id="b",verdict="tooTight"}', values: '0x35' }
      - { series: 'graft_timings_verdict{cluster="bills",id="a",verdict="tooTight"}', values: '0x5 1x5 0x30' }
      - { series: 'graft_timings_verdict{cluster="bills",id="b",verdict="fits"}', values: '1x35' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GraftTimingsTooTight",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{cluster="jobs"}', value: 1 }]

  - name: votes that take long to write
    interval: 1m
    input_series:
      - { series: 'graft_persist_seconds_bucket{cluster="jobs",id="a",le="0.25"}', values: '0x5 1x30' }
      - { series: 'graft_persist_seconds_bucket{cluster="jobs",id="a",le="0.5"}', values: '0x5 3x30' }
      - { series: 'graft_persist_seconds_bucket{cluster="jobs",id="a",le="+Inf"}', values: '0x5 3x30' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftPersistSlow",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: '{id="a"}', value: 1 }]

  - name: a write that fails once
    interval: 15s
    input_series:
      - { series: 'graft_persist_failures_total{cluster="jobs",id="a"}', values: '0x5 1x60' }
      - { series: 'graft_persist_failures_total{cluster="jobs",id="b"}', values: '0x65' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftPersistFails",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{id="a"}', value: 1 }]

  - name: a second process with one id; a lost connection is not that
    interval: 15s
    input_series:
      - { series: 'graft_errors_total{cluster="jobs",id="a",code="DUPLICATE_ID"}', values: '0x5 1x60' }
      - { series: 'graft_errors_total{cluster="jobs",id="a",code="DRIVER_DISCONNECTED"}', values: '0x5 3x60' }
    promql_expr_test:
      - expr: count by (id, code) (ALERTS{alertname="GraftMisconfigured",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{id="a",code="DUPLICATE_ID"}', value: 1 }]

  # Prometheus marks what a target has shown as stale when the next scrape of it fails.
  - name: two of three voters vote for longer than a restart takes; then all of them
    interval: 15s
    input_series:
      - { series: 'graft_voter_votes{voter="v1"}', values: '1x40' }
      - { series: 'graft_voter_votes{voter="v2"}', values: '1x40' }
      - { series: 'graft_voter_votes{voter="v3"}', values: '1x3 stale _x15 1x20' }
      - { series: 'graft_voter_list_size{voter="v1"}', values: '3x40' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GraftVotersOneLossFromOutage"})
        eval_time: 30s
      - expr: count(ALERTS{alertname="GraftVotersOneLossFromOutage",alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ value: 1 }]
      - expr: count(ALERTS{alertname="GraftVotersOneLossFromOutage"})
        eval_time: 8m

  - name: all voters are gone
    interval: 15s
    input_series:
      - { series: 'graft_voter_votes{voter="v1"}', values: '1x4 stale' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="GraftNoVoters"})
        eval_time: 1m
      - expr: count(ALERTS{alertname="GraftNoVoters",alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ value: 1 }]

  - name: a voter takes its seat for longer than that takes, and another one was replaced a moment ago
    interval: 15s
    input_series:
      - { series: 'graft_voter_membership{voter="v1",membership="joining"}', values: '1x40' }
      - { series: 'graft_voter_membership{voter="v2",membership="listed"}', values: '1x40' }
      - { series: 'graft_voter_membership{voter="v3",membership="replaced"}', values: '1x3 stale' }
    promql_expr_test:
      - expr: count by (voter) (ALERTS{alertname="GraftVoterWithoutSeat",alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{voter="v1"}', value: 1 }]

  - name: one pool has an election that nobody leads
    interval: 15s
    input_series:
      - { series: 'graft_voter_elections{voter="v1",pool="orders"}', values: '2x20' }
      - { series: 'graft_voter_led_elections{voter="v1",pool="orders"}', values: '1x20' }
      - { series: 'graft_voter_elections{voter="v1",pool="mail"}', values: '2x20' }
      - { series: 'graft_voter_led_elections{voter="v1",pool="mail"}', values: '2x20' }
    promql_expr_test:
      - expr: count by (pool) (ALERTS{alertname="GraftPoolWithoutLeader",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{pool="orders"}', value: 1 }]

  - name: the work of one member fails
    interval: 15s
    input_series:
      - { series: 'graft_pool_work_fails{pool="orders",member="m1",election="nightly"}', values: '1x40' }
      - { series: 'graft_pool_work_fails{pool="orders",member="m2",election="nightly"}', values: '0x40' }
    promql_expr_test:
      - expr: count by (member) (ALERTS{alertname="GraftPoolWorkFails",alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{member="m1"}', value: 1 }]

  - name: a replica of three has lost its disk, and one of five
    interval: 15s
    input_series:
      - { series: 'graft_voters{cluster="three",id="a"}', values: '3x40' }
      - { series: 'graft_replica_counts{cluster="three",id="a"}', values: '1x40' }
      - { series: 'graft_replica_counts{cluster="three",id="b"}', values: '1x40' }
      - { series: 'graft_replica_counts{cluster="three",id="c"}', values: '0x40' }
      - { series: 'graft_voters{cluster="five",id="a"}', values: '5x40' }
      - { series: 'graft_replica_counts{cluster="five",id="a"}', values: '1x40' }
      - { series: 'graft_replica_counts{cluster="five",id="b"}', values: '1x40' }
      - { series: 'graft_replica_counts{cluster="five",id="c"}', values: '0x40' }
      - { series: 'graft_replica_counts{cluster="five",id="d"}', values: '1x40' }
      - { series: 'graft_replica_counts{cluster="five",id="e"}', values: '1x40' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftReplicaDoesNotCount",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{id="c"}', value: 2 }]
      - expr: count by (cluster) (ALERTS{alertname="GraftReplicasOneLossFromOutage",alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{cluster="three"}', value: 1 }]

  - name: a learner and a voter are silent, and another learner answers
    interval: 15s
    input_series:
      - { series: 'graft_member_active{cluster="x",id="a",member="b",role="voter"}', values: '0x30' }
      - { series: 'graft_member_active{cluster="x",id="a",member="d",role="learner"}', values: '0x30' }
      - { series: 'graft_member_active{cluster="x",id="a",member="e",role="learner"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (member) (ALERTS{alertname="GraftLearnerSilent",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{member="d"}', value: 1 }]

  - name: a restored replica is held, and its longer log does not make the others look behind
    interval: 15s
    input_series:
      - { series: 'graft_replica_held{cluster="x",id="a"}', values: '0x20' }
      - { series: 'graft_replica_held{cluster="x",id="c"}', values: '0x2 1x17' }
      - { series: 'graft_replica_applied_index{cluster="x",id="a"}', values: '9x20' }
      - { series: 'graft_replica_commit_index{cluster="x",id="a"}', values: '9x20' }
      - { series: 'graft_replica_commit_index{cluster="x",id="c"}', values: '50x20' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftReplicaHeld",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{id="c"}', value: 1 }]
      - expr: ALERTS{alertname="GraftReplicaBehind"}
        eval_time: 4m
        exp_samples: []

  - name: one replica differs from the others
    interval: 15s
    input_series:
      - { series: 'graft_replica_diverged_index{cluster="x",id="a"}', values: '0x8' }
      - { series: 'graft_replica_diverged_index{cluster="x",id="c"}', values: '0x2 41x5' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftReplicaDiverged",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{id="c"}', value: 1 }]

  - name: one map has room, one is nearly full, and one is full on the replica with the lowest limit
    interval: 15s
    input_series:
      - { series: 'graft_map_bytes{cluster="roomy",id="a"}', values: '70x30' }
      - { series: 'graft_map_max_bytes{cluster="roomy",id="a"}', values: '100x30' }
      - { series: 'graft_map_bytes{cluster="tight",id="a"}', values: '90x30' }
      - { series: 'graft_map_max_bytes{cluster="tight",id="a"}', values: '100x30' }
      - { series: 'graft_map_bytes{cluster="full",id="a"}', values: '99x30' }
      - { series: 'graft_map_max_bytes{cluster="full",id="a"}', values: '200x30' }
      - { series: 'graft_map_bytes{cluster="full",id="b"}', values: '99x30' }
      - { series: 'graft_map_max_bytes{cluster="full",id="b"}', values: '100x30' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GraftMapNearlyFull",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{cluster="tight"}', value: 1 }, { labels: '{cluster="full"}', value: 1 }]
      - expr: count by (cluster) (ALERTS{alertname="GraftMapFull",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{cluster="full"}', value: 1 }]

  - name: one disk has room, and one is nearly full
    interval: 15s
    input_series:
      - { series: 'graft_replica_disk_usage_ratio{cluster="x",id="a"}', values: '0.5x8' }
      - { series: 'graft_replica_disk_usage_ratio{cluster="x",id="b"}', values: '0.9x8' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftDiskNearlyFull",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{id="b"}', value: 1 }]

  - name: one replica stands still, and another one is always a moment behind
    interval: 15s
    input_series:
      - { series: 'graft_replica_commit_index{cluster="x",id="a"}', values: '100+100x40' }
      - { series: 'graft_replica_applied_index{cluster="x",id="b"}', values: '0+100x40' }
      - { series: 'graft_replica_applied_index{cluster="x",id="c"}', values: '100x40' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftReplicaBehind",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{id="c"}', value: 1 }]

  - name: one leader commits nothing, and another one always has entries under way
    interval: 15s
    input_series:
      - { series: 'graft_is_leader{cluster="stuck",id="a"}', values: '1x40' }
      - { series: 'graft_replica_last_index{cluster="stuck",id="a"}', values: '8x40' }
      - { series: 'graft_replica_commit_index{cluster="stuck",id="a"}', values: '7x40' }
      - { series: 'graft_is_leader{cluster="busy",id="a"}', values: '1x40' }
      - { series: 'graft_replica_last_index{cluster="busy",id="a"}', values: '50+100x40' }
      - { series: 'graft_replica_commit_index{cluster="busy",id="a"}', values: '0+100x40' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GraftReplicasCommitNothing",alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{cluster="stuck"}', value: 1 }]

  - name: one cluster is gone for good, and another one restarts
    interval: 15s
    input_series:
      - { series: 'graft_voters{cluster="jobs",id="a"}', values: '3x4 stale' }
      - { series: 'graft_voters{cluster="other",id="a"}', values: '3x4 stale _ 3x30' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GraftClusterGone",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{cluster="jobs"}', value: 1 }]

  - name: errors that came before the first scrape fire, and end after ten minutes
    interval: 15s
    input_series:
      - { series: 'graft_errors_total{cluster="jobs",id="a",code="STATE_MACHINE_FAILED"}', values: '1x60' }
      - { series: 'graft_errors_total{cluster="jobs",id="b",code="DUPLICATE_ID"}', values: '1x60' }
      - { series: 'graft_voter_errors_total{voter="v1",code="DUPLICATE_ID"}', values: '1x60' }
      - { series: 'graft_pool_errors_total{pool="orders",member="m1",code="BUCKET_DIFFERS"}', values: '1x60' }
      - { series: 'graft_pool_errors_total{pool="orders",member="m1",code="BUCKET_RECREATED"}', values: '1x60' }
    promql_expr_test:
      - expr: count by (id) (ALERTS{alertname="GraftStateMachineFailed",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{id="a"}', value: 1 }]
      - expr: count by (id) (ALERTS{alertname="GraftMisconfigured",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{id="b"}', value: 1 }]
      - expr: count by (code) (ALERTS{alertname="GraftVoterError",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{code="DUPLICATE_ID"}', value: 1 }]
      - expr: count by (code) (ALERTS{alertname="GraftPoolMisconfigured",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{code="BUCKET_DIFFERS"}', value: 1 }]
      - expr: count by (code) (ALERTS{alertname="GraftPoolStoreUnreliable",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{code="BUCKET_RECREATED"}', value: 1 }]
      - expr: count by (code) (ALERTS{alertname="GraftPoolMisconfigured",alertstate="firing"})
        eval_time: 11m
        exp_samples: []

  - name: a voter restarts, and later one stays away
    interval: 15s
    input_series:
      - { series: 'graft_voter_list_size{voter="v1"}', values: '2x60' }
      - { series: 'graft_voter_votes{voter="v1"}', values: '1x60' }
      - { series: 'graft_voter_votes{voter="v2"}', values: '0x4 1x20 0x36' }
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertname="GraftPoolVoterMissing",alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (severity) (ALERTS{alertname="GraftPoolVoterMissing",alertstate="firing"})
        eval_time: 13m
        exp_samples: [{ labels: '{severity="warning"}', value: 1 }]

  - name: one voter supports fewer leaders than the two others
    interval: 15s
    input_series:
      - { series: 'graft_voter_led_elections{voter="v1",pool="orders"}', values: '9x30' }
      - { series: 'graft_voter_led_elections{voter="v2",pool="orders"}', values: '9x30' }
      - { series: 'graft_voter_led_elections{voter="v3",pool="orders"}', values: '4x30' }
    promql_expr_test:
      - expr: count by (voter) (ALERTS{alertname="GraftVoterNotInStep",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{voter="v3"}', value: 1 }]

  - name: two members lead one election; a handover in another one is no fault
    interval: 15s
    input_series:
      - { series: 'graft_pool_is_leader{pool="orders",member="m1",election="nightly"}', values: '1x20' }
      - { series: 'graft_pool_is_leader{pool="orders",member="m2",election="nightly"}', values: '1x20' }
      - { series: 'graft_pool_is_leader{pool="orders",member="m1",election="hourly"}', values: '1x8 0x12' }
      - { series: 'graft_pool_is_leader{pool="orders",member="m2",election="hourly"}', values: '0x7 1x13' }
    promql_expr_test:
      - expr: count by (election) (ALERTS{alertname="GraftPoolNotOneLeader",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{election="nightly"}', value: 1 }]

  - name: one pool loses all members, and another one replaces its member
    interval: 15s
    input_series:
      - { series: 'graft_pool_voters{pool="orders",member="m1"}', values: '0x4 stale' }
      - { series: 'graft_pool_voters{pool="other",member="m1"}', values: '0x4 stale' }
      - { series: 'graft_pool_voters{pool="other",member="m2"}', values: '_x6 0x20' }
    promql_expr_test:
      - expr: count by (pool) (ALERTS{alertname="GraftPoolGone",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{pool="orders"}', value: 1 }]
      - expr: count by (severity) (ALERTS{alertname="GraftNoVoters",alertstate="firing"})
        eval_time: 3m
        exp_samples: []

  - name: a group has failed, others lack a leader, and there are nearly too many; a failover on another host is no fault
    interval: 15s
    input_series:
      - { series: 'graft_host_group_failed{cluster="shop",id="a",group="t1",code="REPLICA_DIVERGED"}', values: '1x30' }
      - { series: 'graft_host_unhealthy_groups{cluster="shop",id="a",problem="failed"}', values: '1x30' }
      - { series: 'graft_host_unhealthy_groups{cluster="shop",id="b",problem="noLeader"}', values: '7x30' }
      - { series: 'graft_host_unhealthy_groups{cluster="shop",id="c",problem="noLeader"}', values: '0x20 900x9' }
      - { series: 'graft_host_listed_groups{cluster="shop",id="a"}', values: '4600x30' }
      - { series: 'graft_host_max_groups{cluster="shop",id="a"}', values: '5000x30' }
      - { series: 'graft_host_listed_groups{cluster="rooms",id="a"}', values: '4400x30' }
      - { series: 'graft_host_max_groups{cluster="rooms",id="a"}', values: '5000x30' }
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="GraftGroupFailed",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{group="t1"}', value: 1 }]
      - expr: count by (id) (ALERTS{alertname="GraftGroupsUnhealthy",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{id="b"}', value: 1 }]
      - expr: count by (cluster) (ALERTS{alertname="GraftGroupsNearLimit",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{cluster="shop"}', value: 1 }]

  - name: with copies, maxGroups limits a host and not the list; a stuck move alerts, and a long rebalancing does not
    interval: 1m
    input_series:
      - { series: 'graft_host_listed_groups{cluster="busy",id="a"}', values: '9000x40' }
      - { series: 'graft_host_max_listed_groups{cluster="busy",id="a"}', values: '20000x40' }
      - { series: 'graft_host_max_groups{cluster="busy",id="a"}', values: '5000x40' }
      - { series: 'graft_host_local_groups{cluster="busy",id="a"}', values: '3000x40' }
      - { series: 'graft_host_moving_groups{cluster="busy",id="a"}', values: '16x40' }
      - { series: 'graft_host_copies{cluster="busy",id="a"}', values: '3000+1x40' }
      - { series: 'graft_host_listed_groups{cluster="full",id="a"}', values: '19000x40' }
      - { series: 'graft_host_max_listed_groups{cluster="full",id="a"}', values: '20000x40' }
      - { series: 'graft_host_max_groups{cluster="full",id="a"}', values: '5000x40' }
      - { series: 'graft_host_local_groups{cluster="full",id="a"}', values: '4900x40' }
      - { series: 'graft_host_moving_groups{cluster="full",id="a"}', values: '1x40' }
      - { series: 'graft_host_copies{cluster="full",id="a"}', values: '4900x40' }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GraftGroupsNearLimit",alertstate="firing"})
        eval_time: 35m
        exp_samples: [{ labels: '{cluster="full"}', value: 1 }]
      - expr: count by (cluster) (ALERTS{alertname="GraftHostNearLimit",alertstate="firing"})
        eval_time: 35m
        exp_samples: [{ labels: '{cluster="full"}', value: 1 }]
      - expr: count by (cluster) (ALERTS{alertname="GraftGroupMovesStalled",alertstate="firing"})
        eval_time: 35m
        exp_samples: [{ labels: '{cluster="full"}', value: 1 }]

  - name: two healthy deployments raise nothing, and staging does not hide that production is gone
    interval: 1m
    input_series:
      - { series: 'graft_is_leader{namespace="production",cluster="jobs",id="a"}', values: '1x10 stale' }
      - { series: 'graft_is_voter{namespace="production",cluster="jobs",id="a"}', values: '1x10 stale' }
      - { series: 'graft_voters{namespace="production",cluster="jobs",id="a"}', values: '1x10 stale' }
      - { series: 'graft_voter_votes{namespace="production",voter="v1"}', values: '1x10 stale' }
      - { series: 'graft_voter_led_elections{namespace="production",voter="v1",pool="orders"}', values: '9x10 stale' }
      - { series: 'graft_pool_voters{namespace="production",pool="orders",member="m"}', values: '1x10 stale' }
      - { series: 'graft_pool_is_leader{namespace="production",pool="orders",member="m",election="e"}', values: '1x10 stale' }
      - { series: 'graft_is_leader{namespace="staging",cluster="jobs",id="a"}', values: '1x80' }
      - { series: 'graft_is_voter{namespace="staging",cluster="jobs",id="a"}', values: '1x80' }
      - { series: 'graft_voters{namespace="staging",cluster="jobs",id="a"}', values: '1x80' }
      - { series: 'graft_voter_votes{namespace="staging",voter="v1"}', values: '1x80' }
      - { series: 'graft_voter_led_elections{namespace="staging",voter="v1",pool="orders"}', values: '2x80' }
      - { series: 'graft_pool_voters{namespace="staging",pool="orders",member="m"}', values: '1x80' }
      - { series: 'graft_pool_is_leader{namespace="staging",pool="orders",member="m",election="e"}', values: '1x80' }
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GraftClusterGone",namespace="production"}', value: 1 }
          - { labels: '{alertname="GraftNoNodes",namespace="production"}', value: 1 }
          - { labels: '{alertname="GraftPoolGone",namespace="production"}', value: 1 }
          - { labels: '{alertname="GraftNoVoters",namespace="production"}', value: 1 }
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - { labels: '{alertname="GraftNoNodes",namespace="production"}', value: 1 }
          - { labels: '{alertname="GraftNoVoters",namespace="production"}', value: 1 }

  - name: an observer and a pool member in another namespace than their voters raise nothing while there is a leader
    interval: 1m
    input_series:
      - { series: 'graft_is_leader{namespace="production",cluster="jobs",id="a"}', values: '1x20' }
      - { series: 'graft_is_voter{namespace="production",cluster="jobs",id="a"}', values: '1x20' }
      - { series: 'graft_voters{namespace="production",cluster="jobs",id="a"}', values: '1x20' }
      - { series: 'graft_voter_votes{namespace="production",voter="v1"}', values: '1x20' }
      - { series: 'graft_voter_led_elections{namespace="production",voter="v1",pool="orders"}', values: '9x20' }
      - { series: 'graft_pool_voters{namespace="production",pool="orders",member="m"}', values: '1x20' }
      - { series: 'graft_pool_is_leader{namespace="production",pool="orders",member="m",election="e"}', values: '1x20' }
      - { series: 'graft_is_leader{namespace="web",cluster="jobs",id="o"}', values: '0x20' }
      - { series: 'graft_is_voter{namespace="web",cluster="jobs",id="o"}', values: '0x20' }
      - { series: 'graft_voters{namespace="web",cluster="jobs",id="o"}', values: '1x20' }
      - { series: 'graft_knows_leader{namespace="web",cluster="jobs",id="o"}', values: '1x10 0x9' }
      - { series: 'graft_pool_voters{namespace="web",pool="mail",member="m"}', values: '1x20' }
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="GraftNotOneLeader",namespace="web"}', value: 1 }
          - { labels: '{alertname="GraftVoterMissing",namespace="web"}', value: 1 }
          - { labels: '{alertname="GraftNoLeaderKnown",namespace="web"}', value: 1 }

  - name: the alerts of a schedule in a cluster outlast a change of leader and then resolve; a brief store outage is no fault
    interval: 1m
    input_series:
      - { series: 'graft_schedule_failed{cluster="shop",id="a",schedule="report"}', values: '1x6 stale' }
      - { series: 'graft_schedule_failed{cluster="shop",id="b",schedule="report"}', values: '_x8 1x4 0x50' }
      - { series: 'graft_schedule_overdue_seconds{cluster="shop",id="a",schedule="report"}', values: '90x6 stale' }
      - { series: 'graft_schedule_overdue_seconds{cluster="shop",id="b",schedule="report"}', values: '_x8 90x4 0x50' }
      - { series: 'graft_schedule_blocked{cluster="shop",id="a",schedule="report"}', values: '1x6 stale' }
      - { series: 'graft_schedule_blocked{cluster="shop",id="b",schedule="report"}', values: '_x8 1x4 0x50' }
      - { series: 'graft_schedule_last_skip_timestamp_seconds{cluster="shop",id="a",schedule="report"}', values: '1x6 stale' }
      - { series: 'graft_schedule_last_skip_timestamp_seconds{cluster="shop",id="b",schedule="report"}', values: '_x8 1x4 1x50' }
      - { series: 'graft_schedule_blocked{cluster="shop",id="a",schedule="mail"}', values: '0x5 1 0x20' }
      - { series: 'graft_schedule_error_info{cluster="shop",id="b",schedule="report",error="SMTP 451"}', values: '_x8 1x4 stale' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule!=""})
        eval_time: 7m45s
        exp_samples:
          - { labels: '{alertname="GraftScheduleFailed"}', value: 1 }
          - { labels: '{alertname="GraftScheduleOverdue"}', value: 1 }
          - { labels: '{alertname="GraftScheduleSkipped"}', value: 1 }
          - { labels: '{alertname="GraftScheduleBlocked"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule!=""})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="GraftScheduleFailed"}', value: 1 }
          - { labels: '{alertname="GraftScheduleOverdue"}', value: 1 }
          - { labels: '{alertname="GraftScheduleSkipped"}', value: 1 }
          - { labels: '{alertname="GraftScheduleBlocked"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule!=""})
        eval_time: 62m
        exp_samples: []
    alert_rule_test:
      - eval_time: 9m
        alertname: GraftScheduleFailed
        exp_alerts:
          - exp_labels: { cluster: shop, schedule: report, severity: critical }
            exp_annotations: { summary: 'A run of schedule report in cluster shop has failed', description: 'SMTP 451' }

  - name: the alerts of a schedule in a pool outlast a change of leader and then resolve; a brief store outage is no fault
    interval: 1m
    input_series:
      - { series: 'graft_pool_schedule_failed{pool="shop",member="a",schedule="report"}', values: '1x6 stale' }
      - { series: 'graft_pool_schedule_failed{pool="shop",member="b",schedule="report"}', values: '_x8 1x4 0x50' }
      - { series: 'graft_pool_schedule_overdue_seconds{pool="shop",member="a",schedule="report"}', values: '90x6 stale' }
      - { series: 'graft_pool_schedule_overdue_seconds{pool="shop",member="b",schedule="report"}', values: '_x8 90x4 0x50' }
      - { series: 'graft_pool_schedule_blocked{pool="shop",member="a",schedule="report"}', values: '1x6 stale' }
      - { series: 'graft_pool_schedule_blocked{pool="shop",member="b",schedule="report"}', values: '_x8 1x4 0x50' }
      - { series: 'graft_pool_schedule_last_skip_timestamp_seconds{pool="shop",member="a",schedule="report"}', values: '1x6 stale' }
      - { series: 'graft_pool_schedule_last_skip_timestamp_seconds{pool="shop",member="b",schedule="report"}', values: '_x8 1x4 1x50' }
      - { series: 'graft_pool_schedule_blocked{pool="shop",member="a",schedule="mail"}', values: '0x5 1 0x20' }
      - { series: 'graft_pool_schedule_error_info{pool="shop",member="b",schedule="report",error="SMTP 451"}', values: '_x8 1x4 stale' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule!=""})
        eval_time: 7m45s
        exp_samples:
          - { labels: '{alertname="GraftPoolScheduleFailed"}', value: 1 }
          - { labels: '{alertname="GraftPoolScheduleOverdue"}', value: 1 }
          - { labels: '{alertname="GraftPoolScheduleSkipped"}', value: 1 }
          - { labels: '{alertname="GraftPoolScheduleBlocked"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule!=""})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="GraftPoolScheduleFailed"}', value: 1 }
          - { labels: '{alertname="GraftPoolScheduleOverdue"}', value: 1 }
          - { labels: '{alertname="GraftPoolScheduleSkipped"}', value: 1 }
          - { labels: '{alertname="GraftPoolScheduleBlocked"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule!=""})
        eval_time: 62m
        exp_samples: []
    alert_rule_test:
      - eval_time: 9m
        alertname: GraftPoolScheduleFailed
        exp_alerts:
          - exp_labels: { pool: shop, schedule: report, severity: critical }
            exp_annotations: { summary: 'A run of schedule report in pool shop has failed', description: 'SMTP 451' }

  - name: a pause is reported after a day, through a change of leader, and until it ends
    interval: 1m
    input_series:
      - { series: 'graft_schedule_paused_timestamp_seconds{cluster="shop",id="a",schedule="report"}', values: '-86100x9 stale' }
      - { series: 'graft_schedule_paused_timestamp_seconds{cluster="shop",id="b",schedule="report"}', values: '_x12 -86100x3 stale' }
      - { series: 'graft_pool_schedule_paused_timestamp_seconds{pool="shop",member="a",schedule="report"}', values: '-86100x9 stale' }
      - { series: 'graft_pool_schedule_paused_timestamp_seconds{pool="shop",member="b",schedule="report"}', values: '_x12 -86100x3 stale' }
    promql_expr_test:
      - { expr: 'ALERTS{schedule="report"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing",schedule="report"})
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="GraftSchedulePaused"}', value: 1 }
          - { labels: '{alertname="GraftPoolSchedulePaused"}', value: 1 }
      - { expr: 'ALERTS{schedule="report"}', eval_time: 22m, exp_samples: [] }

  - name: a group whose schedules keep failing through a change of owner, beside one whose retry succeeds
    interval: 1m
    input_series:
      - { series: 'graft_pool_schedule_group_failing{pool="shop",member="a",group="digest"}', values: '4x9 stale' }
      - { series: 'graft_pool_schedule_group_failing{pool="shop",member="b",group="digest"}', values: '0x11 4x8 0x10' }
      - { series: 'graft_pool_schedule_group_failing{pool="shop",member="b",group="sync"}', values: '1x5 0x25' }
    alert_rule_test:
      - eval_time: 16m
        alertname: GraftPoolScheduleGroupFailing
        exp_alerts:
          - exp_labels: { pool: shop, group: digest, severity: warning }
            exp_annotations:
              summary: 'Schedules of group digest in pool shop keep failing'
              description: '`graft schedules list` shows them. See docs/operations/health.md, "Schedules".'
      - { eval_time: 28m, alertname: GraftPoolScheduleGroupFailing, exp_alerts: [] }

  - name: work without a candidate, beside a failover, a restart, a one-shot job and a voter that has missed a release
    interval: 1m
    input_series:
      - { series: 'graft_pool_voters{pool="jobs",member="once"}', values: '_x60 0x9 stale' }
      - { series: 'graft_pool_is_leader{pool="jobs",member="once",election="migrate"}', values: '_x60 1x9 stale' }
      - { series: 'graft_pool_voters{pool="jobs",member="dead"}', values: '0x69 stale' }
      - { series: 'graft_pool_voters{pool="jobs",member="live"}', values: '0x140' }
      - { series: 'graft_pool_voters{pool="jobs",member="redeployed"}', values: '0x69 stale 0x70' }
      - { series: 'graft_pool_is_leader{pool="jobs",member="dead",election="backup"}', values: '1x69 stale' }
      - { series: 'graft_pool_is_leader{pool="jobs",member="dead",election="left-earlier"}', values: '1x63 stale' }
      - { series: 'graft_pool_is_leader{pool="jobs",member="dead",election="mail"}', values: '1x69 stale' }
      - { series: 'graft_pool_is_leader{pool="jobs",member="live",election="mail"}', values: '0x69 1x70' }
      - { series: 'graft_pool_is_leader{pool="jobs",member="redeployed",election="dropped"}', values: '1x69 stale' }
      - { series: 'graft_voter_orphaned_elections{pool="shop",voter="v1"}', values: '1x90' }
      - { series: 'graft_voter_orphaned_elections{pool="shop",voter="v2"}', values: '0x69 1x20' }
      - { series: 'graft_voter_orphaned_elections{pool="shop",voter="v3"}', values: '0x90' }
    alert_rule_test:
      - { eval_time: 69m, alertname: GraftPoolWithoutCandidate, exp_alerts: [] }
      - eval_time: 75m
        alertname: GraftPoolWithoutCandidate
        exp_alerts:
          - exp_labels: { pool: shop, severity: critical }
            exp_annotations:
              summary: 'The last candidate of an election of pool shop is dead or drained'
              description: '`graft status --pool` names it. See docs/operations/health.md, "Work without a candidate".'
      - eval_time: 75m
        alertname: GraftPoolElectionGone
        exp_alerts:
          - exp_labels: { pool: jobs, election: backup, severity: warning }
            exp_annotations:
              summary: 'The last member that took part in backup in pool jobs is gone'
              description: 'Start it again, unless you have retired the work. This alert ends after an hour in either case.'
      - { eval_time: 135m, alertname: GraftPoolElectionGone, exp_alerts: [] }
