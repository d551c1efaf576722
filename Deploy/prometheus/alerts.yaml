# Alerts for Cordwood. Critical ones need somebody now, warnings on the same day.
# docs/guides/observability.md lists them.
#
# The job of the servers is called cordwood in prometheus.yaml. After a change:
#
#   promtool check rules Deploy/prometheus/alerts.yaml
#   promtool test rules Deploy/prometheus/alerts_test.yaml

groups:
  - name: cordwood
    rules:
      # A server alone is back after a restart in less than two minutes.
      - alert: CordwoodDown
        expr: max without (instance) (up{job="cordwood"}) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: All Cordwood servers are down
          description: >-
            Clients can neither produce nor consume. If `cordwood cluster status` responds, the servers are running
            but Prometheus cannot reach them. Otherwise look for a common cause, such as a network or power failure or
            an upgrade, and restart the servers. If they fail to start, see their logs.

      # A restart takes less than five minutes.
      - alert: CordwoodServerDown
        expr: up{job="cordwood"} == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Cordwood server {{ $labels.instance }} is down
          description: >-
            Prometheus has been unable to scrape the server for five minutes. The process or machine is down, or there
            is a network or authentication problem. A three-server cluster tolerates one failure, but not two. If
            `cordwood cluster status` also reports the server as down, restart it. If it fails to start, see its log.

      - alert: CordwoodPartitionsWithoutLeader
        expr: max without (instance) (cordwood_leaderless_partitions) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cordwood has partitions without a leader: {{ $value }}"
          description: >-
            These partitions are offline for reads and writes, because a majority of their replicas is down or
            disconnected. Restart the servers that `cordwood cluster status` reports as down. If their disks are lost,
            see `cordwood cluster recover`.

      - alert: CordwoodServerHung
        expr: cordwood_hung == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cordwood server {{ $labels.instance }} has a hung {{ $labels.cause }}
          description: >-
            The server makes no progress, so do not restart any other server. `cordwood cluster status` names the
            operation that hangs. For a disk, check the volume and the kernel log; the server resumes when the disk
            responds. For a thread, keep the server's log for a bug report, and restart the server.

      - alert: CordwoodDiskFull
        expr: cordwood_disk_state == 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of Cordwood server {{ $labels.instance }} is full
          description: >-
            The server rejects writes until space is available; reads continue. Enlarge the disk, or shorten the
            retention of large topics: `cordwood topic config TOPIC --set retention.ms=1d`. Writes then resume
            automatically. The storage dashboard shows the largest topics, and `cordwood topic describe TOPIC` shows a
            topic's size.

      # Retention frees space now and then, so the trend takes six hours.
      - alert: CordwoodDiskFillsUp
        expr: >-
          cordwood_disk_state == 1
          or (
            cordwood_disk_free_bytes < 0.25 * cordwood_disk_size_bytes
            and predict_linear(cordwood_disk_free_bytes[6h], 24 * 3600) < 0
            and cordwood_disk_free_bytes offset 6h
            and cordwood_disk_state == 0
          )
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The disk of Cordwood server {{ $labels.instance }} is filling up
          description: >-
            Free space is below `disk.low`, or the disk will be full within a day at the current rate. A server with a
            full disk rejects writes. Enlarge the disk, or shorten the retention of large topics:
            `cordwood topic config TOPIC --set retention.ms=1d`. The storage dashboard shows the largest topics, and
            `cordwood topic describe TOPIC` shows a topic's size.

      - alert: CordwoodPartitionsDamaged
        expr: cordwood_damaged_partitions > 0
        labels:
          severity: critical
        annotations:
          summary: "Cordwood server {{ $labels.instance }} has damaged partitions: {{ $value }}"
          description: >-
            Records on this server's disk are corrupt and cannot be read. `cordwood cluster status` lists the
            partitions. Replicated partitions are repaired as soon as another replica is reachable. Otherwise stop
            this server and run `cordwood debug verify DIR` to list the lost records. Check the disk, for example with
            `dmesg` and `smartctl`.

      - alert: CordwoodDamageRepaired
        expr: sum without (kind) (increase(cordwood_repairs_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} has repaired damaged files from other replicas
          description: >-
            No data was lost, but the disk may be failing. The server's log lists the files. Check the disk, for
            example with `dmesg` and `smartctl`.

      - alert: CordwoodPartitionsFailed
        expr: cordwood_failed_partitions > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cordwood server {{ $labels.instance }} has failed partitions: {{ $value }}"
          description: >-
            The partitions do not accept writes on this server because of an I/O error or missing files. Check the
            disk with `dmesg`. `cordwood cluster status` shows the error, and whether the replicas are being rebuilt
            or the server must be restarted.

      - alert: CordwoodLinkCut
        expr: cordwood_link_cut == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Cordwood server {{ $labels.instance }} cannot connect to server {{ $labels.peer }}, which is running
          description: >-
            Requests go through a third server if possible, but replicas on one of the two get no records from leaders
            on the other, so the failure of another server would take partitions offline. Check the network and the
            firewalls between the two machines. `cordwood cluster status` names the link.

      - alert: CordwoodLinkLosesPackets
        expr: cordwood_link_loses_packets == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The link from Cordwood server {{ $labels.instance }} to server {{ $labels.peer }} loses large packets
          description: >-
            The servers treat the link as cut, so the failure of another server could take partitions offline. Check
            the MTU of both machines and of the network between them, for example with `tracepath`.

      # The critical alerts explain missing replicas and failed requests.
      - alert: CordwoodPartitionsUnderReplicated
        expr: >-
          sum without (instance) (cordwood_under_replicated_partitions) > 0
          unless on (job) ALERTS{alertname=~"Cordwood.+", severity="critical"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Cordwood has under-replicated partitions: {{ $value }}"
          description: >-
            All servers are up, but some replicas are out of sync, so a server failure could take these partitions
            offline. A server may be slow, disconnected from the others, or still catching up after joining.
            `cordwood cluster status` lists the affected servers, and `cordwood cluster servers` shows their
            connection state.

      - alert: CordwoodRequestErrors
        expr: >-
          sum without (protocol, request, code) (
            rate(cordwood_request_errors_total{code=~"CW-[23].+", code!="CW-3001"}[5m])
          )
          / sum without (protocol, request) (rate(cordwood_request_duration_seconds_count[5m]))
          > 0.01
          unless on (job) ALERTS{alertname=~"Cordwood.+", severity="critical"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests
          description: >-
            These are server errors, not client errors. The "Failed requests" panel of the overview dashboard shows
            their codes, and `cordwood errors explain CODE` suggests a fix. CW-3002 indicates overload.

      - alert: CordwoodProduceSlow
        expr: >-
          histogram_quantile(0.99, rate(cordwood_produce_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Produce latency (p99) on Cordwood server {{ $labels.instance }} is {{ $value | humanizeDuration }}
          description: >-
            The "Produce latency by stage" panel of the storage dashboard shows the cause: `queue` indicates overload,
            `sync` this server's disk, and `replicate` the followers' disks or the network.

      - alert: CordwoodDiskSlow
        expr: cordwood_disk_slow == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: The disk of Cordwood server {{ $labels.instance }} is slow
          description: >-
            Every sync takes over 250 ms, and each request waits for several. If all servers are affected, their
            volumes may have run out of burst credits. `iostat -x 5` shows the load, and `cordwood cluster status` the
            duration of a sync.

      - alert: CordwoodSyncSlow
        expr: >-
          histogram_quantile(0.99, rate(cordwood_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Disk sync latency (p99) on Cordwood server {{ $labels.instance }} is {{ $value | humanizeDuration }}
          description: >-
            Slow syncs delay acknowledgements. The disk may be shared with another process or failing, or a cloud
            volume may have reached its I/O limit. `iostat -x 5` shows the load. To take the server out of service
            temporarily: `cordwood cluster maintenance SERVER on`.

      - alert: CordwoodEventLoopSlow
        expr: >-
          histogram_quantile(0.99, rate(cordwood_event_loop_delay_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} is short of CPU
          description: >-
            Event loop delay (p99) is {{ $value | humanizeDuration }}. The machine may be undersized or shared with
            other processes, or the container's CPU limit is too low. `cordwood clients` lists the connected clients,
            and `cordwood quota set` throttles a client.

      # New topics and restarts change leaders too, but neither this often.
      - alert: CordwoodLeadersKeepChanging
        expr: >-
          sum without (instance) (increase(cordwood_leadership_changes_total[15m]))
          > 2 * sum without (instance, topic, partition) (cordwood_partition_leader)
          unless on (job) changes(process_start_time_seconds{job="cordwood"}[20m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Cordwood partition leaders are changing frequently
          description: >-
            {{ $value | humanize }} leader changes in 15 minutes without a server restart. Each change delays clients.
            Likely causes are packet loss, or a stalling machine or disk. `cordwood members reachability` shows
            unresponsive members, and `cordwood members rtt` shows round-trip times.

      - alert: CordwoodServerRestarts
        expr: changes(process_start_time_seconds{job="cordwood"}[1h]) > 2
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} has started {{ $value }} times in an hour
          description: >-
            The process keeps exiting. See its log and `journalctl -u cordwood` for the reason, and `dmesg` for
            out-of-memory kills.

      # The metric is 0 below a minute.
      - alert: CordwoodClockWrong
        expr: cordwood_clock_error_seconds != 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Clock skew on Cordwood server {{ $labels.instance }} is {{ $value | humanizeDuration }}
          description: >-
            The clock differs from those of the other servers. Until it is corrected, the server deletes no expired
            records, so its disk fills up, and lookups by timestamp return the wrong records.
            `cordwood cluster status` compares the clocks. Synchronize them, for example with chrony.

      # Also fires for a group whose consumers have stopped, since its lag grows by a second each second. It ends when
      # the group is abandoned: it has had no member and no commit for a day. Flink and Spark commit without members.
      # A group NAME.redrive only stores the position of `cordwood group redrive`.
      - alert: CordwoodGroupFallsBehind
        expr: >-
          max without (instance) (cordwood_group_max_lag_seconds{group!~".+[.]redrive"}) > 600
          and
          max without (instance) (cordwood_group_max_lag_seconds)
          - max without (instance) (cordwood_group_max_lag_seconds offset 5m) > 30
          unless (
          max without (instance) (max_over_time(cordwood_group_members[24h])) == 0
          unless
          time() - max without (instance) (max_over_time(cordwood_group_last_commit_timestamp_seconds[24h])) < 86400
          )
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind
          description: >-
            Consumer lag, measured as the age of the oldest unread record, is growing.
            `cordwood group describe {{ $labels.group }}` shows the members and the lag per partition. If there are no
            members, the consumers have stopped; otherwise they are too slow or stuck on a record. If the group is no
            longer needed: `cordwood group delete {{ $labels.group }}`. The alert ends after a day without members and commits.

      # Progress does not silence it, because the dead letters of a single partition can be blocked.
      - alert: CordwoodDeadLettersBlocked
        expr: max without (instance) (cordwood_share_pending_dead_letters) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Share group {{ $labels.group }} has {{ $value }} dead letters that are not written
          description: >-
            Their records stay in flight, and a partition delivers no new records at its limit.
            `cordwood cluster status` gives the reason: the dead-letter topic is missing, unwritable, or lacks
            errors.deadletterqueue.group.enable=true. If it gives none, records fail without pause. To discard the
            records: `cordwood group config {{ $labels.group }} --reset errors.deadletterqueue.topic.name`.

      # A single poison record does not fire it.
      - alert: CordwoodShareRecordsFail
        expr: sum without (instance, reason) (increase(cordwood_share_failed_records_total[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Share group {{ $labels.group }} keeps giving up records
          description: >-
            Its members reject records, or records reach share.delivery.count.limit. They are not delivered again.
            `cordwood group describe {{ $labels.group }}` shows both counts per partition. Check the members' logs and
            the dead letters. For slow work, raise share.record.lock.duration.ms; to outlast outages downstream, set
            share.retry.backoff.ms.

      # By default no transaction may be open for more than 15 minutes: kafka.transactions.timeout_max.
      - alert: CordwoodTransactionStuck
        expr: cordwood_transaction_oldest_age_seconds > 20 * 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A transaction at Cordwood server {{ $labels.instance }} began {{ $value | humanizeDuration }} ago
          description: >-
            The transaction blocks read_committed consumers in each of its partitions. `cordwood transaction list`
            shows its id and state. If it is Ongoing, its producer is hung and has a long timeout:
            `cordwood transaction abort ID`. If it is PrepareCommit or PrepareAbort, one of its partitions or groups
            is not writable: see `cordwood transaction describe ID` and `cordwood cluster status`.

      - alert: CordwoodNearLimit
        expr: cordwood_limit_usage_ratio > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} uses {{ $value | humanizePercentage }} of {{ $labels.limit }}
          description: >-
            At the limit the server refuses new partitions, producers, groups, transactional ids or connections.
            `cordwood cluster status` shows the remedy.

      - alert: CordwoodMemoryHigh
        expr: cordwood_memory_resident_bytes / cordwood_memory_limit_bytes > 0.9
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} uses {{ $value | humanizePercentage }} of memory.limit
          description: >-
            In a container, the kernel kills the server at the limit. `cordwood_memory_used_bytes` shows which budgets are
            full. Raise memory.limit and the container's limit, delete unused topics, move replicas to other servers, or
            throttle clients with `cordwood quota set`.

      - alert: CordwoodBucketFails
        expr: cordwood_remote_problems > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} has a problem with its bucket
          description: >-
            Records stay on the disks until they are uploaded, and those that are only in the bucket may be unreadable.
            `cordwood cluster status` shows the cause; `cordwood remote check` tries the server's settings.

      # The least value counts, since a server that is cut off does not learn of new points.
      - alert: CordwoodRestorePointOverdue
        expr: >-
          min by (job) (cordwood_remote_loss_window_seconds)
          > 3 * max by (job) (cordwood_remote_point_interval_seconds)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A restore of Cordwood would lose the records of the last {{ $value | humanizeDuration }}
          description: >-
            The newest restore point is older than three times remote.point.interval, or lacks the recent records of a
            partition. `cordwood remote status` shows failures and the upload backlog.

      - alert: CordwoodMirrorStopped
        expr: sum by (job, mirror, topic) (cordwood_mirror_stopped_partitions) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Mirror {{ $labels.mirror }} does not copy {{ $value }} partitions of {{ $labels.topic }}
          description: >-
            The partitions wait for an operator, or their fetches keep failing. `cordwood mirror status` shows the reasons.

      - alert: CordwoodMirrorLags
        expr: max by (job, mirror, topic) (cordwood_mirror_lag_seconds) > 300
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}
          description: >-
            A forced promotion would lose the records of this period. That is expected during the first copy and in a
            pause. `cordwood mirror status` shows the progress; mirror.sources.NAME.rate limits the speed.

      - alert: CordwoodCertificateEnds
        expr: cordwood_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate of Cordwood server {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: >-
            After it expires, clients and other servers cannot connect. Replace the `tls.cert` and `tls.key` files,
            for example with `cordwood cert server`. The server reloads them automatically; verify with
            `cordwood cert check HOST:PORT`.
