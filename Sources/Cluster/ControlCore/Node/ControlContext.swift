// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
package import Faults
internal import HostCore
internal import Records
internal import Replication

/// The state that all parts of a control plane share: the time, the random number generator, the
/// view of the cluster and the pending outputs.
///
/// An operation of several steps is a chain of callbacks. Callbacks run synchronously, either when
/// an input arrives or at the end of an event-loop turn. Their order depends only on the inputs.
final class ControlContext {
    /// A callback that waits for a condition, at most until a deadline.
    private struct WaitingCallback {
        var deadline: Int64
        var condition: () -> Bool
        var resume: (Bool) -> Void
    }

    let settings: ControlSettings
    let directory: DataDirectory
    var now: NodeTime
    var random: SplitMix64
    /// This server's current knowledge of its cluster.
    private(set) var view: ClusterView
    /// The actions that the runtime has yet to perform, in order.
    var outputs: [ControlOutput] = []
    /// The error that has made this server fail; `nil` if the server works.
    ///
    /// All metadata changes fail with this error until a restart.
    var failure: Fault?
    /// The Raft term of the last metadata record that was committed when this server started.
    ///
    /// This term is used as the metadata log's current term until the first election.
    var termAtStart = Term.zero
    /// The topic defaults from before a configuration change; `nil` if no change is pending.
    ///
    /// These defaults stay in effect until the existing topics have overrides that keep the old
    /// values.
    var previousDefaults: TopicDefaults?
    /// Tracks the Raft terms of deleted topics, so that a recreated topic gets a higher leader
    /// epoch.
    var deletedTerms: DeletedTopicTerms

    /// The callbacks that wait for a condition or a deadline.
    private var waits: [WaitingCallback] = []
    /// The number of correlation ids issued so far.
    private var correlationIDCount: UInt64 = 0
    /// The callbacks of the pending calls to servers.
    private var peerCallbacks: [CorrelationID: Completion<[UInt8]>] = [:]
    /// The callbacks of the pending requests to the local replicas.
    private var replicaCallbacks: [CorrelationID: Completion<HostResponse>] = [:]
    /// The callbacks of the pending commands to the local replica of the metadata log.
    private var metadataCallbacks: [CorrelationID: Completion<Offset>] = [:]
    /// The callbacks of the pending background tasks on the bucket.
    private var bucketCallbacks: [CorrelationID: Completion<any Sendable>] = [:]

    init(
        _ settings: ControlSettings, directory: DataDirectory,
        deletions: TopicDeletionCount = TopicDeletionCount(), now: NodeTime, seed: UInt64
    ) {
        self.settings = settings
        self.directory = directory
        self.now = now
        random = SplitMix64(seed: seed)
        deletedTerms = DeletedTopicTerms(
            deletions, in: directory, isStandalone: !settings.layout.hasPeers)
        view = ClusterView(localServer: settings.identity.server, at: now.milliseconds)
    }

    /// This server's number.
    var localServer: UInt32 { view.localServer }
    /// The cluster's state, as far as this server has applied it.
    var state: ClusterState { view.state }

    /// The topic defaults in effect on this server.
    var topicDefaults: TopicDefaults {
        TopicDefaults(of: state, configured: previousDefaults ?? settings.topicDefaults)
    }

    /// The id of the cluster.
    ///
    /// On a standalone server, this is the id that a cluster founded by the server would have.
    var clusterID: StoreID { state.clusterID ?? settings.identity.store }

    /// The latest known Raft term of the metadata log.
    var metadataTerm: Term { view.leader(of: .metadata)?.term ?? termAtStart }

    /// Updates the cluster view with a change that the runtime has observed, such as a lost
    /// connection.
    func updateView(_ change: ViewChange) { view.apply(change, at: now.milliseconds) }

    /// Updates the cluster view, and tells the runtime to update the copy that other threads read.
    func publishViewChange(_ change: ViewChange) {
        updateView(change)
        outputs.append(.view(change))
    }

    /// Sends a command to the local replicas, without waiting for a response.
    func tellReplicas(_ command: HostCommand) { outputs.append(.replicas(.host(command))) }

    func log(
        _ level: ControlLogLine.Level, _ message: String,
        _ fields: KeyValuePairs<String, String> = [:], event: ControlLogLine.Event? = nil
    ) {
        var notice = ControlLogLine(level: level, message: message, fields: fields)
        notice.event = event
        outputs.append(.log(notice))
    }

    func random128() -> UInt128 { UInt128(random.next()) << 64 | UInt128(random.next()) }

    // MARK: Waiting

    /// Calls `resume` as soon as a condition holds, or after a timeout.
    ///
    /// - Parameter resume: Receives `true` if the condition holds, and `false` after the timeout.
    func wait(
        atMost milliseconds: Int64, until condition: @escaping () -> Bool,
        then resume: @escaping (Bool) -> Void
    ) {
        guard !condition() else { return resume(true) }
        waits.append(
            WaitingCallback(
                deadline: now.milliseconds + milliseconds, condition: condition, resume: resume))
    }

    /// Calls `completion` once a condition holds, or fails with `fault` after a timeout.
    func wait(
        atMost milliseconds: Int64, until condition: @escaping () -> Bool, orFail fault: Fault,
        then completion: @escaping Completion<Void>
    ) {
        wait(atMost: milliseconds, until: condition) { holds in
            completion(holds ? .success(()) : .failure(fault))
        }
    }

    /// Calls `resume` after a delay.
    func after(milliseconds: Int64, then resume: @escaping () -> Void) {
        wait(atMost: milliseconds, until: { false }, then: { _ in resume() })
    }

    /// The earliest deadline of the callbacks that wait for a condition or a delay.
    var nextDeadline: Int64? { waits.lazy.map(\.deadline).min() }

    /// Runs each waiting callback whose condition holds or whose deadline has passed.
    ///
    /// - Returns: Whether any callback ran.
    func resumeWaits() -> Bool {
        let present = waits
        waits = []
        var kept: [WaitingCallback] = []
        for wait in present {
            let holds = wait.condition()
            if holds || now.milliseconds >= wait.deadline {
                wait.resume(holds)
            } else {
                kept.append(wait)
            }
        }
        waits = kept + waits
        return kept.count < present.count
    }

    /// Drops all pending callbacks without running them, when the control plane stops.
    func dropPendingCallbacks() {
        waits = []
        peerCallbacks = [:]
        replicaCallbacks = [:]
        metadataCallbacks = [:]
        bucketCallbacks = [:]
    }

    // MARK: Requests and their responses

    /// Returns a new id that pairs a request with its response.
    func newCorrelationID() -> CorrelationID {
        correlationIDCount += 1
        return CorrelationID(number: correlationIDCount)
    }

    /// Sends a peer call to a server, which may be this server itself.
    func call<Call: PeerCall>(
        _ server: UInt32, _ call: Call, timeout: Duration = Call.timeout,
        then completion: @escaping Completion<Call.Response>
    ) {
        let correlationID = newCorrelationID()
        peerCallbacks[correlationID] = { result in
            completion(Result { () throws(Fault) in try Call.response(result.get(), of: server) })
        }
        outputs.append(.call(server, Call.kind, call.encoded, timeout: timeout, correlationID))
    }

    /// Calls several servers, and passes `resume` the responses that arrive before the timeout.
    func gather<Call: PeerCall>(
        _ call: Call, from servers: [UInt32], atMost milliseconds: Int64,
        then resume: @escaping ([UInt32: Call.Response]) -> Void
    ) {
        gatherResults(call, from: servers, atMost: milliseconds) { results in
            // A failed call counts as unanswered.
            resume(results.compactMapValues { try? $0.get() })
        }
    }

    /// Calls several servers like ``gather(_:from:atMost:then:)``, but also passes on the errors of
    /// failed calls.
    func gatherResults<Call: PeerCall>(
        _ call: Call, from servers: [UInt32], atMost milliseconds: Int64,
        then resume: @escaping ([UInt32: Result<Call.Response, Fault>]) -> Void
    ) {
        var results: [UInt32: Result<Call.Response, Fault>] = [:]
        var openCount = servers.count
        for server in servers {
            self.call(server, call, timeout: .milliseconds(milliseconds)) { result in
                openCount -= 1
                results[server] = result
            }
        }
        wait(atMost: milliseconds) {
            openCount == 0
        } then: { _ in
            resume(results)
        }
    }

    /// Sends a request to this server's replicas.
    func askReplicas(_ request: HostRequest, then completion: @escaping Completion<HostResponse>) {
        let correlationID = newCorrelationID()
        replicaCallbacks[correlationID] = completion
        outputs.append(.askReplicas(request, correlationID))
    }

    /// Sends an `append` or `confirm` command to the local replica of the metadata log.
    ///
    /// - Parameter completion: Receives the offset after the appended batch, or the confirmed high
    ///   watermark.
    func askMetadataReplica(
        _ command: (CorrelationID) -> MetadataCommand, then completion: @escaping Completion<Offset>
    ) {
        let correlationID = newCorrelationID()
        metadataCallbacks[correlationID] = completion
        outputs.append(.metadata(command(correlationID)))
    }

    /// Returns an asynchronous step that runs `work` on another thread, where it may block on the
    /// bucket or the disk.
    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable (any Bucket) throws(Fault) -> Value
    ) -> Steps<Value> {
        Steps { [self] (next: @escaping Completion<any Sendable>) throws(Fault) in
            guard settings.bucket != nil else { throw .noBucket }
            let correlationID = newCorrelationID()
            bucketCallbacks[correlationID] = next
            let task: BucketTask = { bucket in Result { () throws(Fault) in try work(bucket) } }
            outputs.append(.bucket(task, correlationID))
        }
        .map { result in
            guard let value = result as? Value else { preconditionFailure("another task's result") }
            return value
        }
    }

    /// Returns an asynchronous step that runs the bucket requests in `work` on another thread.
    func withBucket<Value: Sendable>(
        _ work: @escaping @Sendable (any Bucket) throws(BucketError) -> Value
    ) -> Steps<Value> {
        inBackground { bucket throws(Fault) in
            try convertingBucketError { () throws(BucketError) in try work(bucket) }
        }
    }

    /// Passes a response to the callback that has the response's correlation id.
    func deliverResponse(_ input: ControlInput) {
        switch input {
        case .peerResponse(let correlationID, let result):
            peerCallbacks.removeValue(forKey: correlationID)?(result)
        case .replicaResponse(let correlationID, let result):
            replicaCallbacks.removeValue(forKey: correlationID)?(result)
        case .metadataResponse(let correlationID, let result):
            metadataCallbacks.removeValue(forKey: correlationID)?(result)
        case .bucketResponse(let correlationID, let result):
            bucketCallbacks.removeValue(forKey: correlationID)?(result)
        case .observed: preconditionFailure("an observation has no ticket")
        }
    }
}

/// Runs bucket requests, and converts their error to a `Fault`.
func convertingBucketError<Value>(_ body: () throws(BucketError) -> Value) throws(Fault) -> Value {
    try Result(catching: body).mapError { Fault($0) }.get()
}

extension Fault {
    /// The error for an operation that needs a bucket, on a server without one.
    package static let noBucket = Fault(
        .invalidSetting, "this server has no bucket", hint: "Set remote.bucket on all servers.")
}
