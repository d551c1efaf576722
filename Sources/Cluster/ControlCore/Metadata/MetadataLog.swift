// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// This server's replica of the metadata log, and the cluster state that results from its events.
final class MetadataLog {
    private let context: ControlContext
    /// Builds the cluster state by applying the log's records in order.
    private var replay: ClusterReplay
    /// The local replica's leadership of the metadata log; `nil` while the replica does not lead.
    ///
    /// `term` is the term in which the replica leads. `end` is the offset after the records that
    /// were committed in earlier terms.
    var leadership: (term: Term, end: Offset)?
    private var logStartOffset = Offset.zero
    /// The number of appends that are uncommitted, or committed but not applied yet.
    private var pendingAppendCount = 0
    /// The error from the last attempt to apply the committed records; `nil` if that attempt
    /// succeeded.
    private var readFailure: Fault?
    /// The timestamp of the last applied record.
    private(set) var lastTime: Timestamp?

    /// The maximum size of a snapshot in bytes, slightly below the maximum size of a batch.
    private static let snapshotSizeMax = 60 << 20
    /// Milliseconds that an append waits for its committed records to be applied.
    private static let applyTimeout: Int64 = 10_000

    init(_ context: ControlContext) {
        self.context = context
        replay = ClusterReplay(growthMin: context.settings.metadataSnapshotBytes)
        replay.isOnlyCopy = !context.settings.layout.hasPeers
    }

    /// The offset of the next record to apply.
    var nextOffset: Offset { Offset(replay.next) }

    /// Whether records are missing from the log, so that the cluster state is incomplete until the
    /// next snapshot.
    var lacksEvents: Bool { replay.lacksEvents }

    /// The highest schema id that a standalone server may have assigned in lost metadata records.
    var schemaIDsLost: Int32 { replay.schemaIDsLost }

    /// Whether this server is the controller, and has applied the events of all earlier
    /// controllers.
    var isActiveController: Bool { leadership.map { nextOffset >= $0.end } ?? false }

    /// Whether this server is the controller, and has applied all events that it has appended.
    var hasAppliedOwnAppends: Bool { isActiveController && pendingAppendCount == 0 }

    /// Whether this server appends changes itself, instead of forwarding them to another server.
    ///
    /// If this server is the only voter of the metadata log, it appends even before it is elected.
    /// Its replica queues the appends until the election, or fails them with an error.
    var appendsLocally: Bool {
        isActiveController || leadership == nil && context.view.controllers == [context.localServer]
    }

    /// The error with which this server refuses metadata changes; `nil` if it accepts them.
    ///
    /// A server refuses changes if it has failed, or if it is the controller and cannot read its
    /// log.
    var changeRefusal: Fault? { context.failure ?? (leadership == nil ? nil : readFailure) }

    // MARK: Applying committed records

    /// Applies the newly committed records, stopping at the first failure, and publishes the
    /// resulting state.
    ///
    /// - Returns: The accepted events, and the failure if any. The event of a retried request is
    ///   returned again.
    func apply(_ snapshot: LogSnapshot) -> (events: [ClusterEvent], failure: Fault?) {
        logStartOffset = snapshot.logStartOffset
        guard snapshot.highWatermark > nextOffset else { return ([], nil) }
        var events: [ClusterEvent] = []
        var failure: Fault?
        let rebuild = { self.context.outputs.append(.metadata(.rebuildIndex(segment: $0))) }
        do throws(Fault) {
            let end = try snapshot.replay(
                from: nextOffset, of: "the metadata log", damagedIndex: rebuild
            ) {
                record throws(Fault) in
                let applied = try replay.apply(
                    key: record.key ?? [], value: record.value ?? [], at: record.offset.rawValue)
                if let applied, !applied.outcome.isRefused { events.append(applied.event) }
                lastTime = record.timestamp
            }
            replay.skip(to: end.rawValue)
        } catch {
            failure = error
        }
        if !events.isEmpty || replay.state.revision != context.state.revision
            || replay.state.producerIDsEnd != context.state.producerIDsEnd
        {
            context.publishViewChange(.state(replay.state))
        }
        return (events, failure)
    }

    /// Applies new records like ``apply(_:)``, and logs when reading starts to fail or recovers.
    func applyAndLogFailures(_ snapshot: LogSnapshot) -> [ClusterEvent] {
        let (events, failure) = apply(snapshot)
        if let failure, readFailure == nil {
            context.log(
                .error, "cannot read the metadata log; retrying every second",
                ["error": "\(failure)"])
            context.tellReplicas(.checkFiles(.metadata))
        } else if failure == nil, readFailure != nil {
            context.log(.notice, "resumed reading the metadata log")
        }
        readFailure = failure
        return events
    }

    /// Calls `completion` once all events before the offset `end` are applied, or fails after a
    /// timeout.
    func awaitApplied(
        _ end: Offset, within milliseconds: Int64, then completion: @escaping Completion<Void>
    ) {
        let fault = Fault(
            .deadlineExceeded,
            "the cluster metadata on server \(context.localServer) is out of date")
        context.wait(
            atMost: milliseconds, until: { self.nextOffset >= end && !self.lacksEvents },
            orFail: fault,
            then: completion)
    }

    // MARK: Appending, as the controller

    /// Appends records in one batch; once they are applied, passes the offset after the batch to
    /// `completion`.
    func append(
        _ records: [(key: [UInt8]?, value: [UInt8])], claim: ReserveClaim,
        then completion: @escaping Completion<Offset>
    ) {
        var builder = BatchBuilder()
        for record in records {
            builder.append(key: record.key, value: record.value, timestamp: context.now.wall)
        }
        let batch = builder.finish()
        let term = leadership?.term
        pendingAppendCount += 1
        Steps { [context] next in
            context.askMetadataReplica(
                { .append(batch, inTerm: term, claim: claim, $0) }, then: next)
        }
        .then(finishAppend)
        .run { [self] result in
            pendingAppendCount -= 1
            completion(result)
        }
    }

    /// Passes `end` to `completion` once the committed records before that offset are applied.
    private func finishAppend(_ end: Offset, then completion: @escaping Completion<Offset>)
        throws(Fault)
    {
        // The control node tries to read newly committed records before it handles the response to
        // an append. If reading has failed, `readFailure` is therefore already set.
        if let readFailure, nextOffset < end { throw readFailure }
        awaitApplied(end, within: Self.applyTimeout) { completion($0.map { end }) }
    }

    // MARK: Snapshots, as the controller

    /// Whether the log has grown enough for a snapshot.
    var isSnapshotDue: Bool { replay.wantsSnapshot }

    /// Advances the log start offset to the latest snapshot, on all replicas.
    ///
    /// If the controller crashes after appending a snapshot, the next controller finds the snapshot
    /// in the log and advances the log start offset.
    func deleteRecordsBeforeSnapshot() {
        guard let start = replay.snapshot.map({ Offset($0) }), logStartOffset < start else {
            return
        }
        context.outputs.append(.metadata(.deleteRecords(before: start)))
    }

    /// Appends a snapshot of the cluster state to the metadata log.
    ///
    /// Does nothing while another append is pending, since the snapshot would lack that append's
    /// events.
    func appendSnapshot() {
        guard pendingAppendCount == 0 else { return }
        guard let snapshot = replay.makeSnapshot(sizeMax: Self.snapshotSizeMax) else {
            context.log(
                .warning, "the metadata log keeps growing: its state is too large for a snapshot")
            return replay.postponeSnapshot()
        }
        // After a failure, the next tick tries again.
        append([(snapshot.key, snapshot.value)], claim: .ordinary) { _ in }
    }
}
