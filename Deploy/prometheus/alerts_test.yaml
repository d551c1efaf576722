# Each alert fires when it should, and not just below its threshold or before its time:
#
#   promtool test rules Deploy/prometheus/alerts_test.yaml
#
# ALERTS{alertstate="firing"} has all alerts that fire, so a test also shows that no other does.

rule_files:
  - alerts.yaml

evaluation_interval: 1m

tests:
  - name: nothing fires while servers restart one after the other, topics are idle and groups keep up
    interval: 1m
    input_series:
      - series: up{job="cordwood", instance="one"}
        values: 1+0x29 0+0x3 1+0x85
      - series: up{job="cordwood", instance="two"}
        values: 1+0x39 0+0x3 1+0x75
      - series: process_start_time_seconds{job="cordwood", instance="one"}
        values: 100+0x29 _x4 2000+0x85
      - series: process_start_time_seconds{job="cordwood", instance="two"}
        values: 100+0x39 _x4 2600+0x75
      - series: cordwood_leaderless_partitions{job="cordwood", instance="two"}
        values: 0+0x29 3 0+0x88
      - series: cordwood_under_replicated_partitions{job="cordwood", instance="two"}
        values: 0+0x29 10+0x9 _x4 0+0x75
      - series: cordwood_leadership_changes_total{job="cordwood", instance="two"}
        values: 3+0x29 10+0x9 _x4 0+0x4 6+0x70
      - series: cordwood_partition_leader{job="cordwood", instance="two", topic="orders", partition="0"}
        values: 1+0x39 _x4 1+0x75
      - series: cordwood_disk_state{job="cordwood", instance="two"}
        values: 0+0x39 _x4 0+0x75
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="two", group="billing"}
        values: 0+0x39 _x4 300 0+0x74
      # Idle: no batches, no syncs.
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="two", le="1"}
        values: 5+0x120
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="two", le="+Inf"}
        values: 9+0x120
      # Clients that make mistakes, and one whose server stops.
      - series: cordwood_request_errors_total{job="cordwood", instance="two", protocol="kafka", request="Produce", code="CW-1002"}
        values: 0+50x120
      - series: cordwood_request_errors_total{job="cordwood", instance="two", protocol="kafka", request="Fetch", code="CW-3001"}
        values: 0+50x120
      - series: cordwood_request_duration_seconds_count{job="cordwood", instance="two", protocol="kafka", request="Produce"}
        values: 0+100x120
      - series: cordwood_certificate_expiry_timestamp_seconds{job="cordwood", instance="two"}
        values: 7776000+0x120
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing"}[2h])
        eval_time: 2h
        exp_samples: []

  - name: a server is down for more than five minutes
    interval: 1m
    input_series:
      - series: up{job="cordwood", instance="one"}
        values: 1+0x9 0+0x20
      - series: up{job="cordwood", instance="two"}
        values: 1+0x30
      - series: up{job="other", instance="one"}
        values: 0+0x30
      # Missing replicas and failed requests have this cause, and no alerts of their own.
      - series: cordwood_under_replicated_partitions{job="cordwood", instance="two"}
        values: 0+0x9 12+0x20
      - series: cordwood_request_errors_total{job="cordwood", instance="two", protocol="kafka", request="Produce", code="CW-3006"}
        values: 0+0x9 0+50x20
      - series: cordwood_request_duration_seconds_count{job="cordwood", instance="two", protocol="kafka", request="Produce"}
        values: 0+100x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodServerDown", alertstate="firing", severity="critical", job="cordwood", instance="one"}
            value: 1

  - name: no server answers for two minutes
    interval: 1m
    input_series:
      - series: up{job="cordwood", instance="one"}
        values: 1+0x9 0+0x5
      - series: up{job="cordwood", instance="two"}
        values: 1+0x9 0+0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodDown", alertstate="firing", severity="critical", job="cordwood"}
            value: 1

  - name: partitions have no leader for a minute
    interval: 1m
    input_series:
      - series: cordwood_leaderless_partitions{job="cordwood", instance="one"}
        values: 0+0x9 2+0x5
      - series: cordwood_leaderless_partitions{job="cordwood", instance="two"}
        values: 0+0x9 3+0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodPartitionsWithoutLeader", alertstate="firing", severity="critical", job="cordwood"}
            value: 1
    alert_rule_test:
      - alertname: CordwoodPartitionsWithoutLeader
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: critical, job: cordwood }
            exp_annotations:
              summary: "Cordwood has partitions without a leader: 3"
              description: >-
                These partitions are offline for reads and writes, because a majority of their replicas is down or
                disconnected. Restart the servers that `cordwood cluster status` reports as down.
                If their disks are lost, see `cordwood cluster recover`.

  - name: a disk hangs for a moment, then for minutes
    interval: 1m
    input_series:
      - series: cordwood_hung{job="cordwood", instance="one", cause="disk"}
        values: 0 1 0 0 1+0x4 0+0x3
      - series: cordwood_hung{job="cordwood", instance="one", cause="thread"}
        values: 0+0x12
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodServerHung", alertstate="firing", severity="critical", job="cordwood", instance="one", cause="disk"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []

  - name: a disk is low, then full
    interval: 1m
    input_series:
      - series: cordwood_disk_state{job="cordwood", instance="one"}
        values: 0+0x9 1+0x39 2+0x9 0+0x5
      - series: cordwood_under_replicated_partitions{job="cordwood", instance="two"}
        values: 0+0x49 5+0x9 0+0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 39m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 40m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodDiskFillsUp", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 50m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 51m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodDiskFull", alertstate="firing", severity="critical", job="cordwood", instance="one"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 60m
        exp_samples: []

  - name: a disk will be full within a day
    interval: 5m
    input_series:
      - series: cordwood_disk_state{job="cordwood", instance="one"}
        values: 0+0x120
      - series: cordwood_disk_size_bytes{job="cordwood", instance="one"}
        values: 1000+0x120
      - series: cordwood_disk_free_bytes{job="cordwood", instance="one"}
        values: 310-1x120
      # Full in 26 hours.
      - series: cordwood_disk_state{job="cordwood", instance="slow"}
        values: 0+0x120
      - series: cordwood_disk_size_bytes{job="cordwood", instance="slow"}
        values: 1000+0x120
      - series: cordwood_disk_free_bytes{job="cordwood", instance="slow"}
        values: 295-0.68x120
      # Over a quarter of the disk is free, as when a topic is filled.
      - series: cordwood_disk_state{job="cordwood", instance="new"}
        values: 0+0x120
      - series: cordwood_disk_size_bytes{job="cordwood", instance="new"}
        values: 1000+0x120
      - series: cordwood_disk_free_bytes{job="cordwood", instance="new"}
        values: 500-2x120
      # Full already.
      - series: cordwood_disk_state{job="cordwood", instance="full"}
        values: 2+0x120
      - series: cordwood_disk_size_bytes{job="cordwood", instance="full"}
        values: 1000+0x120
      - series: cordwood_disk_free_bytes{job="cordwood", instance="full"}
        values: 121-1x120
      # Retention frees space each hour.
      - series: cordwood_disk_state{job="cordwood", instance="even"}
        values: 0+0x120
      - series: cordwood_disk_size_bytes{job="cordwood", instance="even"}
        values: 1000+0x120
      - series: cordwood_disk_free_bytes{job="cordwood", instance="even"}
        values: 200-10x11 200-10x11 200-10x11 200-10x11 200-10x11 200-10x11 200-10x11 200-10x11 200-10x11 200-10x11
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing"}[10h])
        eval_time: 10h
        exp_samples:
          - labels: '{alertname="CordwoodDiskFillsUp", alertstate="firing", severity="warning", job="cordwood", instance="one"}'
            value: 1
          - labels: '{alertname="CordwoodDiskFull", alertstate="firing", severity="critical", job="cordwood", instance="full"}'
            value: 1

  - name: damage was repaired
    interval: 1m
    input_series:
      - series: cordwood_repairs_total{job="cordwood", instance="one", kind="range"}
        values: 0+0x9 1+0x90
      - series: cordwood_repairs_total{job="cordwood", instance="one", kind="rebuild"}
        values: 0+0x100
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodDamageRepaired", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 80m
        exp_samples: []

  - name: partitions are damaged or have failed
    interval: 1m
    input_series:
      - series: cordwood_damaged_partitions{job="cordwood", instance="one"}
        values: 0+0x9 1+0x10
      - series: cordwood_failed_partitions{job="cordwood", instance="two"}
        values: 0+0x9 1+0x10
      # Opened again by itself, as after a lack of file descriptors.
      - series: cordwood_failed_partitions{job="cordwood", instance="three"}
        values: 0+0x9 1 0+0x9
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodPartitionsDamaged", alertstate="firing", severity="critical", job="cordwood", instance="one"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodPartitionsDamaged", alertstate="firing", severity="critical", job="cordwood", instance="one"}
            value: 1
          - labels: ALERTS{alertname="CordwoodPartitionsFailed", alertstate="firing", severity="critical", job="cordwood", instance="two"}
            value: 1

  - name: replicas lack records although all servers run
    interval: 1m
    input_series:
      - series: up{job="cordwood", instance="one"}
        values: 1+0x40
      - series: cordwood_under_replicated_partitions{job="cordwood", instance="one"}
        values: 0+0x9 1+0x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 24m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodPartitionsUnderReplicated", alertstate="firing", severity="warning", job="cordwood"}
            value: 1

  - name: over one percent of the requests fail
    interval: 1m
    input_series:
      - series: cordwood_request_errors_total{job="cordwood", instance="one", protocol="grpc", request="Produce", code="CW-3002"}
        values: 0+11x30
      - series: cordwood_request_duration_seconds_count{job="cordwood", instance="one", protocol="grpc", request="Produce"}
        values: 0+1000x30
      - series: cordwood_request_errors_total{job="cordwood", instance="two", protocol="grpc", request="Produce", code="CW-3002"}
        values: 0+9x30
      - series: cordwood_request_duration_seconds_count{job="cordwood", instance="two", protocol="grpc", request="Produce"}
        values: 0+1000x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodRequestErrors", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: more than one batch of a hundred takes over a second
    interval: 1m
    input_series:
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="one", le="1"}
        values: 0+98x30
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="one", le="2"}
        values: 0+100x30
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="one", le="+Inf"}
        values: 0+100x30
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="two", le="1"}
        values: 0+99.5x30
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="two", le="2"}
        values: 0+100x30
      - series: cordwood_produce_duration_seconds_bucket{job="cordwood", instance="two", le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodProduceSlow", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: a disk syncs slowly, and event loops are late
    interval: 1m
    input_series:
      - series: cordwood_sync_duration_seconds_bucket{job="cordwood", instance="one", le="0.25"}
        values: 0+98x30
      - series: cordwood_sync_duration_seconds_bucket{job="cordwood", instance="one", le="0.5"}
        values: 0+100x30
      - series: cordwood_sync_duration_seconds_bucket{job="cordwood", instance="one", le="+Inf"}
        values: 0+100x30
      - series: cordwood_sync_duration_seconds_bucket{job="cordwood", instance="two", le="0.25"}
        values: 0+99.5x30
      - series: cordwood_sync_duration_seconds_bucket{job="cordwood", instance="two", le="0.5"}
        values: 0+100x30
      - series: cordwood_sync_duration_seconds_bucket{job="cordwood", instance="two", le="+Inf"}
        values: 0+100x30
      - series: cordwood_event_loop_delay_seconds_bucket{job="cordwood", instance="one", le="0.25"}
        values: 0+99.5x30
      - series: cordwood_event_loop_delay_seconds_bucket{job="cordwood", instance="one", le="0.5"}
        values: 0+100x30
      - series: cordwood_event_loop_delay_seconds_bucket{job="cordwood", instance="one", le="+Inf"}
        values: 0+100x30
      - series: cordwood_event_loop_delay_seconds_bucket{job="cordwood", instance="two", le="0.25"}
        values: 0+98x30
      - series: cordwood_event_loop_delay_seconds_bucket{job="cordwood", instance="two", le="0.5"}
        values: 0+100x30
      - series: cordwood_event_loop_delay_seconds_bucket{job="cordwood", instance="two", le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodSyncSlow", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1
          - labels: ALERTS{alertname="CordwoodEventLoopSlow", alertstate="firing", severity="warning", job="cordwood", instance="two"}
            value: 1

  - name: leaders keep changing, and no server was restarted
    interval: 1m
    input_series:
      - series: process_start_time_seconds{job="cordwood", instance="one"}
        values: 100+0x60
      - series: cordwood_partition_leader{job="cordwood", instance="one", topic="orders", partition="0"}
        values: 1+0x60
      - series: cordwood_partition_leader{job="cordwood", instance="two", topic="orders", partition="0"}
        values: 0+0x60
      # One change in ten minutes for the first half an hour, then one in five.
      - series: cordwood_leadership_changes_total{job="cordwood", instance="one"}
        values: 0+0x9 1+0x9 2+0x9 3+0x4 4+0x4 5+0x4 6+0x4 7+0x4 8+0x4
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 34m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 55m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodLeadersKeepChanging", alertstate="firing", severity="warning", job="cordwood"}
            value: 1

  - name: a server ends again and again
    interval: 1m
    input_series:
      - series: process_start_time_seconds{job="cordwood", instance="one"}
        values: 60+0x9 600+0x9 1200+0x9 1800+0x9
      - series: process_start_time_seconds{job="cordwood", instance="two"}
        values: 60+0x9 600+0x9 1200+0x19
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 29m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 35m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodServerRestarts", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: a link is cut for a minute
    interval: 1m
    input_series:
      - series: cordwood_link_cut{job="cordwood", instance="one", peer="2"}
        values: 0+0x9 1+0x20
      - series: cordwood_link_cut{job="cordwood", instance="one", peer="3"}
        values: 0+0x30
      # Missing replicas have this cause, and no alert of their own.
      - series: cordwood_under_replicated_partitions{job="cordwood", instance="one"}
        values: 0+0x9 4+0x20
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodLinkCut", alertstate="firing", severity="critical", job="cordwood", instance="one", peer="2"}
            value: 1

  - name: a link loses large packets, and later a disk is slow
    interval: 1m
    input_series:
      - series: cordwood_link_loses_packets{job="cordwood", instance="one", peer="2"}
        values: 0 1 0 1+0x3 0+0x9
      - series: cordwood_disk_slow{job="cordwood", instance="one"}
        values: 0 1 0+0x7 1+0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodLinkLosesPackets", alertstate="firing", severity="critical", job="cordwood", instance="one", peer="2"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 13m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodDiskSlow", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: a clock is wrong for five minutes
    interval: 1m
    input_series:
      - series: cordwood_clock_error_seconds{job="cordwood", instance="one"}
        values: 0+0x9 -75+0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodClockWrong", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: a group is ten minutes behind and falls further behind
    interval: 1m
    input_series:
      # Its consumers have stopped; another server takes the partition over at 15 min.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="stopped"}
        values: 0+60x14 stale
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="two", group="stopped"}
        values: _x15 900+60x20
      # Far behind, but as far as before.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="even"}
        values: 900+0x40
      # Reads a topic again from its start.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="replay"}
        values: 0+0x9 90000-600x30
      # Works in batches of ten minutes.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="batches"}
        values: 0+60x10 0+60x10 0+60x10 0+60x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodGroupFallsBehind", alertstate="firing", severity="warning", job="cordwood", group="stopped"}
            value: 1

  - name: a group alerts when its consumers die, and not after a day without members and commits
    interval: 5m
    input_series:
      # Its consumers die after an hour, on a topic that had been idle; its coordinator moves later.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="died"}
        values: 0+0x12 300+300x300
      - series: cordwood_group_members{job="cordwood", instance="one", group="died"}
        values: 2+0x12 0+0x12 stale
      - series: cordwood_group_members{job="cordwood", instance="two", group="died"}
        values: _x26 0+0x290
      - series: cordwood_group_last_commit_timestamp_seconds{job="cordwood", instance="two", group="died"}
        values: _x26 -900000+0x290
      # Abandoned before Prometheus started.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="abandoned"}
        values: 900000+300x312
      - series: cordwood_group_members{job="cordwood", instance="one", group="abandoned"}
        values: 0+0x312
      - series: cordwood_group_last_commit_timestamp_seconds{job="cordwood", instance="one", group="abandoned"}
        values: -900000+0x312
      # Commits without members, and is too slow.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="flink"}
        values: 900+100x312
      - series: cordwood_group_members{job="cordwood", instance="one", group="flink"}
        values: 0+0x312
      - series: cordwood_group_last_commit_timestamp_seconds{job="cordwood", instance="one", group="flink"}
        values: 0+300x312
      # Has members that are stuck on a record.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="stuck"}
        values: 900+300x312
      - series: cordwood_group_members{job="cordwood", instance="one", group="stuck"}
        values: 1+0x312
      # New dead letters have arrived since the last redrive.
      - series: cordwood_group_max_lag_seconds{job="cordwood", instance="one", group="mailers.redrive"}
        values: 900+300x312
      - series: cordwood_group_members{job="cordwood", instance="one", group="mailers.redrive"}
        values: 0+0x312
      - series: cordwood_group_last_commit_timestamp_seconds{job="cordwood", instance="one", group="mailers.redrive"}
        values: 0+0x312
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3h
        exp_samples:
          - labels: ALERTS{alertname="CordwoodGroupFallsBehind", alertstate="firing", severity="warning", job="cordwood", group="died"}
            value: 1
          - labels: ALERTS{alertname="CordwoodGroupFallsBehind", alertstate="firing", severity="warning", job="cordwood", group="flink"}
            value: 1
          - labels: ALERTS{alertname="CordwoodGroupFallsBehind", alertstate="firing", severity="warning", job="cordwood", group="stuck"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25h30m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodGroupFallsBehind", alertstate="firing", severity="warning", job="cordwood", group="flink"}
            value: 1
          - labels: ALERTS{alertname="CordwoodGroupFallsBehind", alertstate="firing", severity="warning", job="cordwood", group="stuck"}
            value: 1

  - name: a table stays above 80 % of its limit
    interval: 1m
    input_series:
      - series: cordwood_limit_usage_ratio{job="cordwood", instance="one", limit="memory.groups"}
        values: 0.85+0x15
      # Idle producers are forgotten in time.
      - series: cordwood_limit_usage_ratio{job="cordwood", instance="one", limit="memory.producers"}
        values: 0.85+0x5 0.2+0x9
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodNearLimit", alertstate="firing", severity="warning", job="cordwood", instance="one", limit="memory.groups"}
            value: 1

  - name: resident memory stays above 90 % of the limit
    interval: 1m
    input_series:
      - series: cordwood_memory_resident_bytes{job="cordwood", instance="one"}
        values: 91+0x5
      # A burst ends in time.
      - series: cordwood_memory_resident_bytes{job="cordwood", instance="two"}
        values: 89 89 89 95 95 89
      - series: cordwood_memory_limit_bytes{job="cordwood", instance="one"}
        values: 100+0x5
      - series: cordwood_memory_limit_bytes{job="cordwood", instance="two"}
        values: 100+0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodMemoryHigh", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: dead letters stay pending, also across a change of the coordinator
    interval: 1m
    input_series:
      - series: cordwood_share_pending_dead_letters{job="cordwood", instance="one", group="blocked"}
        values: 0 3x4 stale
      - series: cordwood_share_pending_dead_letters{job="cordwood", instance="two", group="blocked"}
        values: _x6 3x8 0x5
      - series: cordwood_share_pending_dead_letters{job="cordwood", instance="one", group="busy"}
        values: 2x7 0 2x7 0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodDeadLettersBlocked", alertstate="firing", severity="warning", job="cordwood", group="blocked"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []

  - name: a share group gives up records for fifteen minutes
    interval: 1m
    input_series:
      - series: cordwood_share_failed_records_total{job="cordwood", instance="one", group="failing", reason="rejected"}
        values: 0+1x10 10x20
      - series: cordwood_share_failed_records_total{job="cordwood", instance="one", group="failing", reason="exhausted"}
        values: 0x9 0+1x10 10x10
      - series: cordwood_share_failed_records_total{job="cordwood", instance="one", group="poisoned", reason="exhausted"}
        values: 0 1x30
      - series: cordwood_share_failed_records_total{job="cordwood", instance="one", group="moved", reason="rejected"}
        values: 500x4 stale
      - series: cordwood_share_failed_records_total{job="cordwood", instance="two", group="moved", reason="rejected"}
        values: _x5 500x25
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodShareRecordsFail", alertstate="firing", severity="warning", job="cordwood", group="failing"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 26m
        exp_samples: []

  - name: a transaction has not ended after twenty minutes
    interval: 1m
    input_series:
      - series: cordwood_transaction_oldest_age_seconds{job="cordwood", instance="one"}
        values: 0+60x25 0+0x10
      # Transactions that last as long as the default settings allow.
      - series: cordwood_transaction_oldest_age_seconds{job="cordwood", instance="two"}
        values: 0+60x15 0+60x15
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 22m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 23m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodTransactionStuck", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 26m
        exp_samples: []

  - name: a certificate ends within a week
    interval: 1h
    input_series:
      - series: cordwood_certificate_expiry_timestamp_seconds{job="cordwood", instance="one"}
        values: 608400+0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1h
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 61m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodCertificateEnds", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1

  - name: a mirror's partition stops, and its topic falls behind
    interval: 1m
    input_series:
      - series: cordwood_mirror_stopped_partitions{job="cordwood", instance="one", mirror="old", topic="orders"}
        values: 1+0x20
      - series: cordwood_mirror_lag_seconds{job="cordwood", instance="one", mirror="old", topic="orders"}
        values: 0+60x20
      - series: cordwood_mirror_lag_seconds{job="cordwood", instance="one", mirror="old", topic="payments"}
        values: 2+0x20
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodMirrorStopped", alertstate="firing", severity="warning", job="cordwood", mirror="old", topic="orders"}
            value: 1
      - expr: ALERTS{alertstate="firing", alertname!="CordwoodMirrorStopped"}
        eval_time: 17m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodMirrorLags", alertstate="firing", severity="warning", job="cordwood", mirror="old", topic="orders"}
            value: 1

  - name: the bucket fails, and the restore point ages
    interval: 1m
    input_series:
      - series: cordwood_remote_problems{job="cordwood", instance="one"}
        values: 1+0x20
      - series: cordwood_remote_loss_window_seconds{job="cordwood", instance="one"}
        values: 0+60x20
      - series: cordwood_remote_point_interval_seconds{job="cordwood", instance="one"}
        values: 300+0x20
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodBucketFails", alertstate="firing", severity="warning", job="cordwood", instance="one"}
            value: 1
      - expr: ALERTS{alertstate="firing", alertname!="CordwoodBucketFails"}
        eval_time: 17m
        exp_samples:
          - labels: ALERTS{alertname="CordwoodRestorePointOverdue", alertstate="firing", severity="warning", job="cordwood"}
            value: 1
