# Alerts for Cordwood. Critical ones need somebody now, warnings on the same day.
# docs/guides/observability.md explains each of them.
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
          summary: No Cordwood server answers
          description: >-
            Clients can neither write nor read. If `cordwood cluster status` answers, only Prometheus does not reach
            the servers. Otherwise look for a common cause, such as the network, the power or an upgrade, and start
            the servers again. Their logs name the reason if they do not start.

      # A restart takes less than five minutes.
      - alert: CordwoodServerDown
        expr: up{job="cordwood"} == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Cordwood server {{ $labels.instance }} is down
          description: >-
            The server has not answered Prometheus for five minutes. Its process or machine has stopped, or the
            network or a login is in the way. A cluster of three goes on without it, but not without a second one.
            `cordwood cluster status` says whether the other servers miss it. If they do, start it again; its log
            names the reason if it does not start.

      - alert: CordwoodPartitionsWithoutLeader
        expr: max without (instance) (cordwood_leaderless_partitions) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cordwood has partitions without a leader: {{ $value }}"
          description: >-
            Nobody can write to these partitions or read from them, because most of their replicas are down or do
            not reach each other. `cordwood cluster status` names the servers that are missing. Start them again. If
            their disks are lost, see `cordwood cluster recover`.

      - alert: CordwoodDiskFull
        expr: cordwood_disk_state == 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of Cordwood server {{ $labels.instance }} is full
          description: >-
            The server refuses records until there is room; reads go on. Enlarge the disk, or shorten the retention
            of large topics: `cordwood topic config TOPIC --set retention.ms=1d`. The server then takes records by
            itself. The storage dashboard shows the largest topics, and `cordwood topic describe TOPIC` the size of
            one.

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
            Less than `disk.low` is free, or the disk will be full within a day if it goes on like this. A server
            with a full disk refuses records. Enlarge the disk, or shorten the retention of large topics:
            `cordwood topic config TOPIC --set retention.ms=1d`. The storage dashboard shows the largest topics, and
            `cordwood topic describe TOPIC` the size of one.

      - alert: CordwoodPartitionsDamaged
        expr: cordwood_damaged_partitions > 0
        labels:
          severity: critical
        annotations:
          summary: "Cordwood server {{ $labels.instance }} has damaged partitions: {{ $value }}"
          description: >-
            Stored records have changed on the disk and cannot be read here. `cordwood cluster status` names the
            partitions. With replicas on other servers, they are repaired as soon as one of those is reachable.
            Otherwise stop this server and run `cordwood debug verify DIR`, which lists what is lost. Check the
            disk, for example with `dmesg` and `smartctl`.

      - alert: CordwoodDamageRepaired
        expr: sum without (kind) (increase(cordwood_repairs_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} has repaired damaged files from other replicas
          description: >-
            Nothing is lost, but the disk may be failing. The server's log names the files. Check the disk, for
            example with `dmesg` and `smartctl`.

      - alert: CordwoodPartitionsFailed
        expr: cordwood_failed_partitions > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cordwood server {{ $labels.instance }} has partitions that have stopped: {{ $value }}"
          description: >-
            The disk has returned an error, or files are lost, so the partitions take no records on this server.
            Check the disk with `dmesg`. `cordwood cluster status` has the error, and says whether the replicas
            are being rebuilt or the server has to be restarted.

      # The critical alerts explain missing replicas and failed requests.
      - alert: CordwoodPartitionsUnderReplicated
        expr: >-
          sum without (instance) (cordwood_under_replicated_partitions) > 0
          unless on (job) ALERTS{alertname=~"Cordwood.+", severity="critical"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Cordwood has partitions that lack replicas: {{ $value }}"
          description: >-
            All servers run, but some replicas lack records, so the loss of a server could stop these partitions. A
            server may be slow or not reach the others, or it is still copying after it has joined.
            `cordwood cluster status` names the servers, and `cordwood cluster servers` shows how each one is
            connected.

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
            These are failures of the server, not mistakes of its clients. The panel "Failed requests" of the
            overview shows their codes, and `cordwood errors explain CODE` says what helps. The code for overload is
            CW-3002.

      - alert: CordwoodProduceSlow
        expr: >-
          histogram_quantile(0.99, rate(cordwood_produce_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Producers wait {{ $value | humanizeDuration }} for Cordwood server {{ $labels.instance }}
          description: >-
            One of a hundred batches takes this long. The panel "Where does a batch spend its time?" of the storage
            dashboard shows the cause: `queue` is overload, `sync` this server's disk, `replicate` the disks of the
            others or the network between them.

      - alert: CordwoodSyncSlow
        expr: >-
          histogram_quantile(0.99, rate(cordwood_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of Cordwood server {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync
          description: >-
            Each acknowledged record waits for the disk; one sync of a hundred takes this long. Another program may
            use the disk, it may be failing, or a volume in the cloud has reached its limit. `iostat -x 5` shows the
            load. To take the server out of use meanwhile: `cordwood cluster maintenance SERVER on`.

      - alert: CordwoodEventLoopSlow
        expr: >-
          histogram_quantile(0.99, rate(cordwood_event_loop_delay_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} is short of processor time
          description: >-
            Its connections wait {{ $value | humanizeDuration }} for their turn. The machine may be too small or run
            other programs, or a container has too low a limit. `cordwood clients` lists the connected clients, and
            `cordwood quota set` slows down one that takes too much.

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
          summary: Cordwood partitions keep changing their leaders
          description: >-
            {{ $value | humanize }} changes in 15 minutes, although no server was restarted. Clients wait at each of
            them. Servers lose sight of each other: the network drops packets, or a machine or its disk stalls.
            `cordwood members reachability` shows who does not answer, and `cordwood members rtt` how long it takes.

      - alert: CordwoodServerRestarts
        expr: changes(process_start_time_seconds{job="cordwood"}[1h]) > 2
        labels:
          severity: warning
        annotations:
          summary: Cordwood server {{ $labels.instance }} has started {{ $value }} times in an hour
          description: >-
            The process keeps ending. Its log and `journalctl -u cordwood` have the reason; `dmesg` says whether
            Linux has ended it for lack of memory.

      # The metric is 0 below a minute.
      - alert: CordwoodClockWrong
        expr: cordwood_clock_error_seconds != 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of Cordwood server {{ $labels.instance }} is {{ $value | humanizeDuration }} off
          description: >-
            The other servers have another time. Until the clock is right, the server removes no old records, so its
            disk fills up, and searches by time find the wrong ones. `cordwood cluster status` compares the servers.
            Synchronize the clocks, for example with chrony.

      # Also fires for a group without any consumer, whose lag grows by a second each second.
      - alert: CordwoodGroupFallsBehind
        expr: >-
          max without (instance, topic, partition) (cordwood_group_lag_seconds) > 600
          and
          max without (instance, topic, partition) (cordwood_group_lag_seconds)
          - max without (instance, topic, partition) (cordwood_group_lag_seconds offset 5m) > 30
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind
          description: >-
            Its oldest unread record is that old, and the group falls further behind.
            `cordwood group describe {{ $labels.group }}` shows its members and the partitions that wait. Without
            members, its consumers have stopped. With members, they are too slow or stuck at a record. If nobody
            needs the group any more: `cordwood group delete {{ $labels.group }}`.

      # By default no transaction may be open for more than 15 minutes: kafka.transactions.timeout_max.
      - alert: CordwoodTransactionStuck
        expr: cordwood_transaction_oldest_age_seconds > 20 * 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A transaction at Cordwood server {{ $labels.instance }} began {{ $value | humanizeDuration }} ago
          description: >-
            Readers of committed records wait for it in each of its partitions. `cordwood transaction list` shows
            its id and state. If it is Ongoing, its producer hangs and has a long timeout:
            `cordwood transaction abort ID`. If it is PrepareCommit or PrepareAbort, one of its partitions or groups
            cannot be written: see `cordwood transaction describe ID` and `cordwood cluster status`.

      - alert: CordwoodCertificateEnds
        expr: cordwood_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate of Cordwood server {{ $labels.instance }} ends in {{ $value | humanizeDuration }}
          description: >-
            After that, neither clients nor other servers connect. Replace the files of `tls.cert` and `tls.key`,
            for example with `cordwood cert server`. The server takes them over by itself;
            `cordwood cert check HOST:PORT` shows what clients see.
