// SPDX-License-Identifier: Apache-2.0

/// All metrics of a server.
///
/// Names, units and labels follow Prometheus' rules: base units, `_total` for counters, and no label
/// whose values clients choose at will, such as client ids and addresses.
extension MetricDefinition {
    // MARK: Requests

    public static let requestDuration = MetricDefinition(
        "cordwood_request_duration_seconds", .histogram,
        "Request latency, excluding the time that a fetch waits for new records.",
        "protocol", "request")
    public static let requestErrors = MetricDefinition(
        "cordwood_request_errors_total", .counter, "Failed requests, including partial failures.",
        "protocol", "request", "code")
    public static let produceDuration = MetricDefinition(
        "cordwood_produce_duration_seconds", .histogram,
        "Commit latency: time from the arrival of a batch until it is as durable as its topic requires."
    )
    public static let produceStage = MetricDefinition(
        "cordwood_produce_stage_duration_seconds", .histogram,
        """
        Produce latency by stage: queueing, write, local sync, replication to a quorum, and \
        response.
        """, "stage")
    public static let syncDuration = MetricDefinition(
        "cordwood_sync_duration_seconds", .histogram,
        "Disk sync latency, across all partitions.")
    public static let syncedBytes = MetricDefinition(
        "cordwood_synced_bytes_total", .counter,
        """
        Bytes appended with durability fsync, by where they were first synced: wal or segment. 0 if the \
        write-ahead log is off.
        """, "target")
    public static let walSize = MetricDefinition(
        "cordwood_wal_size_bytes", .gauge, "Size of the write-ahead log's files.")
    public static let walUnflushed = MetricDefinition(
        "cordwood_wal_unflushed_bytes", .gauge,
        "Bytes of the write-ahead log since its oldest record that is not flushed to its segment.")
    public static let walAge = MetricDefinition(
        "cordwood_wal_oldest_record_age_seconds", .gauge,
        "Age of the oldest write-ahead log record not flushed to its segment; normally under 20 s."
    )
    public static let walParked = MetricDefinition(
        "cordwood_wal_parked_partitions", .gauge,
        "Failed partitions whose write-ahead log records are kept in a separate file.")
    public static let loginFailures = MetricDefinition(
        "cordwood_login_failures_total", .counter,
        "Authentication failures caused by an invalid user name or password.",
        "protocol")
    public static let accessDenied = MetricDefinition(
        "cordwood_access_denied_total", .counter,
        "Operations that the access rules denied, or would deny in watch mode.")
    public static let connections = MetricDefinition(
        "cordwood_connections", .gauge, "Open client connections.", "protocol")
    public static let eventLoopDelay = MetricDefinition(
        "cordwood_event_loop_delay_seconds", .histogram,
        "Event loop lag: the delay of a loop's timers, which affects all its connections.")

    // MARK: Topics

    public static let recordsAppended = MetricDefinition(
        "cordwood_records_appended_total", .counter, "Records appended.", "topic")
    public static let bytesAppended = MetricDefinition(
        "cordwood_bytes_appended_total", .counter, "Bytes of batches appended.", "topic")
    public static let recordsRead = MetricDefinition(
        "cordwood_records_read_total", .counter, "Records sent to consumers.", "topic")
    public static let bytesRead = MetricDefinition(
        "cordwood_bytes_read_total", .counter, "Bytes of batches sent to consumers.",
        "topic")

    // MARK: Partitions with a replica on the server

    public static let logStartOffset = MetricDefinition(
        "cordwood_partition_log_start_offset", .gauge,
        "Log start offset: the first available offset.", "topic",
        "partition")
    public static let highWatermark = MetricDefinition(
        "cordwood_partition_high_watermark", .gauge,
        "High watermark: the offset after the last committed record.",
        "topic", "partition")
    public static let partitionSize = MetricDefinition(
        "cordwood_partition_size_bytes", .gauge, "Size on disk.", "topic", "partition")
    public static let segments = MetricDefinition(
        "cordwood_partition_segments", .gauge, "Number of segments.", "topic", "partition")
    public static let partitionLeader = MetricDefinition(
        "cordwood_partition_leader", .gauge, "1 if this server leads the partition, else 0.",
        "topic", "partition")
    public static let queuedBytes = MetricDefinition(
        "cordwood_queued_bytes", .gauge, "Bytes of batches queued for writing.")
    public static let damagedPartitions = MetricDefinition(
        "cordwood_damaged_partitions", .gauge, "Partitions with records that cannot be read.")
    public static let failedPartitions = MetricDefinition(
        "cordwood_failed_partitions", .gauge,
        "Partitions that reject writes after a disk error.")
    public static let repairs = MetricDefinition(
        "cordwood_repairs_total", .counter,
        "Repairs started from other replicas: of damaged records in place, or of a whole replica.",
        "kind")

    // MARK: Compaction

    public static let dirtyBytes = MetricDefinition(
        "cordwood_compaction_dirty_bytes", .gauge,
        "Bytes of closed segments not yet compacted.", "topic", "partition")
    public static let horizonAge = MetricDefinition(
        "cordwood_compaction_horizon_age_seconds", .gauge,
        "How long tombstones have waited for other replicas to be compacted.", "topic", "partition")
    public static let cleanedBytes = MetricDefinition(
        "cordwood_compaction_bytes_total", .counter, "Bytes that compaction has read and written.",
        "direction")
    public static let failedPasses = MetricDefinition(
        "cordwood_compaction_failures_total", .counter, "Failed compaction passes.")

    // MARK: Replication

    public static let leaderlessPartitions = MetricDefinition(
        "cordwood_leaderless_partitions", .gauge,
        "Offline partitions: those without a leader in the whole cluster, as seen by this server.")
    public static let underReplicatedPartitions = MetricDefinition(
        "cordwood_under_replicated_partitions", .gauge,
        "Under-replicated partitions: those led by this server whose replicas are not all in sync.")
    public static let replicaLag = MetricDefinition(
        "cordwood_replica_lag_records", .gauge,
        "Follower lag in records, as seen by the leader.", "topic",
        "partition", "replica")
    public static let leadershipChanges = MetricDefinition(
        "cordwood_leadership_changes_total", .counter,
        "Times that this server became a partition leader.")
    public static let servers = MetricDefinition(
        "cordwood_servers", .gauge,
        "Servers in the cluster, by whether this server can reach them.", "state")
    package static let linkCut = MetricDefinition(
        "cordwood_link_cut", .gauge,
        "1 if this server cannot connect to another server that is running, otherwise 0.", "peer")
    package static let linkLosesPackets = MetricDefinition(
        "cordwood_link_loses_packets", .gauge,
        "1 if the link to another server loses large packets, otherwise 0.", "peer")

    public static let clockError = MetricDefinition(
        "cordwood_clock_error_seconds", .gauge,
        """
        Clock skew from the cluster's median; 0 if it is less than a minute.
        """)

    // MARK: Consumer groups

    public static let groupLagRecords = MetricDefinition(
        "cordwood_group_lag_records", .gauge,
        "Consumer group lag in records, reported by the partition's leader.", "group",
        "topic", "partition")
    public static let groupLagSeconds = MetricDefinition(
        "cordwood_group_lag_seconds", .gauge,
        "Consumer group lag in time: the age of the oldest unconsumed record.", "group", "topic",
        "partition")
    package static let groupTotalLagRecords = MetricDefinition(
        "cordwood_group_total_lag_records", .gauge,
        "Sum of a group's lag in the partitions that this server leads.", "group")
    package static let groupMaxLagSeconds = MetricDefinition(
        "cordwood_group_max_lag_seconds", .gauge,
        "Greatest lag in time of a group in the partitions that this server leads.",
        "group")
    public static let groupRebalancing = MetricDefinition(
        "cordwood_group_rebalancing", .gauge,
        "1 while a consumer group is rebalancing, otherwise 0. Reported by its coordinator.",
        "group", "type")
    public static let groupMembers = MetricDefinition(
        "cordwood_group_members", .gauge,
        "Members of a consumer group, reported by its coordinator.",
        "group")
    package static let groupLastCommit = MetricDefinition(
        "cordwood_group_last_commit_timestamp_seconds", .gauge,
        "Time of the latest offset commit of a consumer group without members, reported by its coordinator.",
        "group")
    package static let shareInFlight = MetricDefinition(
        "cordwood_share_in_flight_records", .gauge,
        "Records of a share group that were delivered and are not finished, reported by its coordinator.",
        "group")
    package static let shareFailedRecords = MetricDefinition(
        "cordwood_share_failed_records_total", .counter,
        "Records that a share group has given up: rejected, or exhausted at the delivery limit.",
        "group", "reason")
    package static let shareDeadLetters = MetricDefinition(
        "cordwood_share_dead_letters_total", .counter,
        "Records of a share group whose dead letters were written.", "group")
    package static let sharePendingDeadLetters = MetricDefinition(
        "cordwood_share_pending_dead_letters", .gauge,
        "Records of a share group whose dead letters are not written yet.", "group")

    // MARK: Transactions

    public static let transactions = MetricDefinition(
        "cordwood_transactions_total", .counter,
        """
        Transactions that this server has decided: commit or abort, caused by the producer, its \
        successor, a timeout or an operator.
        """, "result", "cause")
    public static let orphanedTransactions = MetricDefinition(
        "cordwood_transactions_orphaned_total", .counter,
        "Transactions ended in a partition or group that were unknown to their coordinator."
    )
    public static let transactionalIDs = MetricDefinition(
        "cordwood_transactional_ids", .gauge, "Transactional ids that this server coordinates.")
    public static let openTransactions = MetricDefinition(
        "cordwood_transactions_open", .gauge,
        "Open or completing transactions that this server coordinates.")
    public static let oldestTransactionAge = MetricDefinition(
        "cordwood_transaction_oldest_age_seconds", .gauge,
        "Age of the oldest open or completing transaction; 0 if there is none.")
    public static let unstableRecords = MetricDefinition(
        "cordwood_partition_unstable_records", .gauge,
        """
        High watermark minus last stable offset: records not yet visible to read_committed \
        consumers. Reported by the leader, and absent while it is 0.
        """, "topic", "partition")

    // MARK: Object storage

    package static let remoteLossWindow = MetricDefinition(
        "cordwood_remote_loss_window_seconds", .gauge,
        """
        Age of the oldest record that a restore from the newest point may lose; without a point, \
        the server's uptime. Like all cordwood_remote metrics, absent without a bucket.
        """)
    package static let remotePointInterval = MetricDefinition(
        "cordwood_remote_point_interval_seconds", .gauge, "The value of remote.point.interval.")
    package static let remoteProblems = MetricDefinition(
        "cordwood_remote_problems", .gauge,
        "Current failures with the bucket, lost objects that reads have found, and 1 for a dispute."
    )
    package static let remoteBacklog = MetricDefinition(
        "cordwood_remote_upload_backlog_bytes", .gauge,
        "Closed segments that wait for their upload by this server.")
    package static let remoteRequests = MetricDefinition(
        "cordwood_remote_requests_total", .counter,
        "Requests to the bucket, including retries: put, get, delete or list.", "call")
    package static let remoteFailedAttempts = MetricDefinition(
        "cordwood_remote_failed_attempts_total", .counter,
        "Failed attempts to call the bucket, including those that a retry has made up for.")
    package static let remoteBytes = MetricDefinition(
        "cordwood_remote_bytes_total", .counter, "Bytes sent to or received from the bucket.",
        "direction")

    // MARK: Mirrors

    package static let mirrorLagOffsets = MetricDefinition(
        "cordwood_mirror_lag_offsets", .gauge,
        """
        Offsets by which the partitions that this server leads were behind their source at the last \
        contact. Like all cordwood_mirror metrics, absent without a mirror.
        """, "mirror", "topic")
    package static let mirrorLagSeconds = MetricDefinition(
        "cordwood_mirror_lag_seconds", .gauge,
        "Longest time by which a partition that this server leads is behind; also grows without contact.",
        "mirror", "topic")
    package static let mirrorStoppedPartitions = MetricDefinition(
        "cordwood_mirror_stopped_partitions", .gauge,
        "Partitions that this server leads and that wait for an operator or keep failing.",
        "mirror", "topic")
    package static let mirrorImportAge = MetricDefinition(
        "cordwood_mirror_import_age_seconds", .gauge,
        "Time since the last complete import of group offsets began. Only on the controller.",
        "mirror")

    // MARK: Limits

    package static let memoryLimit = MetricDefinition(
        "cordwood_memory_limit_bytes", .gauge, "The value of memory.limit.")
    package static let anonymousMemory = MetricDefinition(
        "cordwood_memory_resident_bytes", .gauge,
        "Resident memory without mapped files, which should stay below memory.limit.")
    package static let budgetSize = MetricDefinition(
        "cordwood_memory_budget_bytes", .gauge, "Size of a memory budget.", "setting")
    package static let budgetUsed = MetricDefinition(
        "cordwood_memory_used_bytes", .gauge, "Used part of a memory budget.", "setting")
    package static let budgetWaiters = MetricDefinition(
        "cordwood_memory_waiters", .gauge, "Requests that wait for room in a memory budget.",
        "setting")
    package static let limitUsage = MetricDefinition(
        "cordwood_limit_usage_ratio", .gauge,
        "How full a table is that clients can grow; at 1 the server refuses new entries.", "limit")

    // MARK: The disk, the process and the server itself

    public static let diskFree = MetricDefinition(
        "cordwood_disk_free_bytes", .gauge, "Free space on the data directory's disk.")
    public static let diskSize = MetricDefinition(
        "cordwood_disk_size_bytes", .gauge, "Total size of the data directory's disk.")
    public static let diskState = MetricDefinition(
        "cordwood_disk_state", .gauge, "Disk state: 0 ok, 1 low, 2 full (writes are rejected).")
    package static let diskSlow = MetricDefinition(
        "cordwood_disk_slow", .gauge,
        "1 while every probe of the disk has taken over 250 ms for 20 s, otherwise 0.")
    package static let hung = MetricDefinition(
        "cordwood_hung", .gauge,
        "1 while the server is hung, by cause: disk or thread. Many other metrics are then absent.",
        "cause")
    public static let certificateEnd = MetricDefinition(
        "cordwood_certificate_expiry_timestamp_seconds", .gauge,
        "Expiry time of the server's certificate, in seconds since the Unix epoch.")
    public static let buildInfo = MetricDefinition(
        "cordwood_build_info", .gauge, "Always 1; the label has the version.", "version")
    public static let droppedSeries = MetricDefinition(
        "cordwood_metric_series_dropped_total", .counter,
        "Series dropped because of the cardinality limit.")
    public static let exportedSpans = MetricDefinition(
        "cordwood_spans_exported_total", .counter, "Spans exported to the trace collector.")
    public static let droppedSpans = MetricDefinition(
        "cordwood_spans_dropped_total", .counter, "Spans dropped without being exported.", "reason")
    public static let residentMemory = MetricDefinition(
        "process_resident_memory_bytes", .gauge, "Resident memory of the process.")
    public static let processorTime = MetricDefinition(
        "process_cpu_seconds_total", .counter, "CPU time used by the process.")
    public static let startTime = MetricDefinition(
        "process_start_time_seconds", .gauge,
        "When the process started, in seconds since the Unix epoch.")
    public static let openFiles = MetricDefinition(
        "process_open_fds", .gauge, "Open file descriptors.")
    public static let openFilesMax = MetricDefinition(
        "process_max_fds", .gauge, "Limit of open file descriptors.")

    // MARK: Gossip

    static let gossip = [
        MetricDefinition(
            "serf_members", .gauge, "Known members, this one included.", "node", "status"),
        MetricDefinition("serf_probes_total", .counter, "Probes of other members.", "node"),
        MetricDefinition(
            "serf_probe_failures_total", .counter, "Probes that received no response.", "node"),
        MetricDefinition(
            "serf_probes_by_stream_total", .counter,
            "Probes that succeeded only over TCP, which indicates UDP packet loss.", "node"),
        MetricDefinition("serf_suspicions_total", .counter, "Members that became suspect.", "node"),
        MetricDefinition(
            "serf_refutations_total", .counter,
            "Refuted claims that this member is dead or leaving.", "node"),
        MetricDefinition(
            "serf_health_score", .gauge,
            "0 if healthy, up to 7 if this member is slow or badly connected.", "node"),
        MetricDefinition(
            "serf_gossip_bytes_total", .counter, "Bytes in gossip packets.", "node", "direction"),
        MetricDefinition("serf_gossip_packets_total", .counter, "Packets.", "node", "direction"),
        MetricDefinition(
            "serf_gossip_messages_total", .counter, "Messages in gossip packets.", "node",
            "direction"),
        MetricDefinition(
            "serf_dropped_total", .counter,
            "Gossip packets and streams that were rejected or not sent.",
            "node", "reason"),
        MetricDefinition("serf_queue_depth", .gauge, "Queued gossip messages.", "node", "queue"),
        MetricDefinition(
            "serf_queue_overflows_total", .counter,
            "Messages that were dropped because a queue was full.", "node"),
        MetricDefinition("serf_streams_total", .counter, "Streams.", "node", "direction"),
    ]

    /// All metrics, in the order of the documentation.
    public static let all: [MetricDefinition] =
        [
            requestDuration, requestErrors, produceDuration, produceStage, syncDuration,
            syncedBytes, walSize, walUnflushed, walAge, walParked,
            loginFailures, accessDenied, connections, eventLoopDelay, recordsAppended,
            bytesAppended, recordsRead, bytesRead, logStartOffset, highWatermark, partitionSize,
            segments, partitionLeader, queuedBytes, damagedPartitions, failedPartitions, repairs,
            dirtyBytes, horizonAge, cleanedBytes, failedPasses,
            leaderlessPartitions, underReplicatedPartitions, replicaLag, leadershipChanges,
            servers, linkCut, linkLosesPackets, clockError, groupLagRecords, groupLagSeconds,
            groupTotalLagRecords,
            groupMaxLagSeconds, groupMembers, groupRebalancing, shareInFlight, shareFailedRecords,
            shareDeadLetters, sharePendingDeadLetters, transactions,
            orphanedTransactions, transactionalIDs, openTransactions, oldestTransactionAge,
            unstableRecords, remoteLossWindow, remotePointInterval, remoteProblems, remoteBacklog,
            remoteRequests, remoteFailedAttempts, remoteBytes,
            mirrorLagOffsets, mirrorLagSeconds, mirrorStoppedPartitions, mirrorImportAge,
            memoryLimit, anonymousMemory, budgetSize, budgetUsed, budgetWaiters, limitUsage,
            diskFree, diskSize, diskState, diskSlow, hung,
            certificateEnd, buildInfo, droppedSeries, exportedSpans, droppedSpans, residentMemory,
            processorTime, startTime, openFiles, openFilesMax,
        ] + gossip

    /// The metrics by name.
    static let byName = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })
}
