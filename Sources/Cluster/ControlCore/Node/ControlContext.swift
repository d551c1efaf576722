// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
package import Faults
internal import HostCore
internal import Records
internal import Replication

/// The state that all parts of a control plane share: time, randomness, the view and the outputs.
///
/// An operation of several steps continues in callbacks. Callbacks run synchronously, on an input
/// or at the end of a turn, in an order that depends only on the inputs.
final class ControlContext {
    private struct Wait {
        var deadline: Int64
        var condition: () -> Bool
        var resume: (Bool) -> Void
    }

    let settings: ControlSettings
    let directory: DataDirectory
    var now: NodeTime
    var random: SplitMix64
    private(set) var view: ClusterView
    var outputs: [ControlOutput] = []
    /// The error with which all changes fail until the server restarts.
    var failure: Fault?
    /// The term of the last event at startup; the view has no term before the first election.
    var termAtStart = Term.zero
    /// The previous topic defaults, which stay in effect until existing topics have overrides with
    /// their old values.
    var heldDefaults: TopicDefaults?
    lazy var deletedTerms = DeletedTerms(in: directory, isStandalone: !settings.layout.hasPeers)

    private var waits: [Wait] = []
    private var ticketCount: UInt64 = 0
    private var calls: [CorrelationID: Completion<[UInt8]>] = [:]
    private var requests: [CorrelationID: Completion<HostResponse>] = [:]
    private var commits: [CorrelationID: Completion<Offset>] = [:]
    private var tasks: [CorrelationID: Completion<any Sendable>] = [:]

    init(_ settings: ControlSettings, directory: DataDirectory, now: NodeTime, seed: UInt64) {
        self.settings = settings
        self.directory = directory
        self.now = now
        random = SplitMix64(seed: seed)
        view = ClusterView(own: settings.identity.server, at: now.milliseconds)
    }

    /// This server's number.
    var own: UInt32 { view.own }
    /// The cluster's state, as far as this server has applied it.
    var state: ClusterState { view.state }

    /// The topic defaults in effect on this server.
    var topicDefaults: TopicDefaults {
        TopicDefaults(of: state, configured: heldDefaults ?? settings.topicDefaults)
    }

    /// The id of the cluster, or the id that a standalone server's cluster would get.
    var clusterID: StoreID { state.clusterID ?? settings.identity.store }

    var metadataTerm: Term { view.leader(of: .metadata)?.term ?? termAtStart }

    /// Applies a change that the owner has observed.
    func observe(_ change: ViewChange) { view.apply(change, at: now.milliseconds) }

    /// Applies a change to the view, and tells the owner to apply it to its copy.
    func publish(_ change: ViewChange) {
        observe(change)
        outputs.append(.view(change))
    }

    func command(_ command: HostCommand) { outputs.append(.replicas(.host(command))) }

    func log(
        _ level: ControlNotice.Level, _ message: String,
        _ fields: KeyValuePairs<String, String> = [:], event: ControlNotice.Event? = nil
    ) {
        var notice = ControlNotice(level: level, message: message, fields: fields)
        notice.event = event
        outputs.append(.log(notice))
    }

    func random128() -> UInt128 { UInt128(random.next()) << 64 | UInt128(random.next()) }

    // MARK: Waiting

    /// Continues as soon as a condition holds, or after a timeout.
    ///
    /// - Parameter resume: Gets whether the condition holds.
    func wait(
        atMost milliseconds: Int64, until condition: @escaping () -> Bool,
        then resume: @escaping (Bool) -> Void
    ) {
        guard !condition() else { return resume(true) }
        waits.append(
            Wait(deadline: now.milliseconds + milliseconds, condition: condition, resume: resume))
    }

    /// Continues once a condition holds, or fails with `fault` after a timeout.
    func wait(
        atMost milliseconds: Int64, until condition: @escaping () -> Bool, orFail fault: Fault,
        then completion: @escaping Completion<Void>
    ) {
        wait(atMost: milliseconds, until: condition) { holds in
            completion(holds ? .success(()) : .failure(fault))
        }
    }

    /// Continues after a delay.
    func after(milliseconds: Int64, then resume: @escaping () -> Void) {
        wait(atMost: milliseconds, until: { false }, then: { _ in resume() })
    }

    /// The earliest deadline of all waits.
    var nextDeadline: Int64? { waits.lazy.map(\.deadline).min() }

    /// Resumes each wait whose condition holds or whose deadline has passed; returns whether any
    /// did.
    func resumeWaits() -> Bool {
        let present = waits
        waits = []
        var kept: [Wait] = []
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

    /// Drops all callbacks.
    func abandon() {
        waits = []
        calls = [:]
        requests = [:]
        commits = [:]
        tasks = [:]
    }

    // MARK: Tickets

    func newTicket() -> CorrelationID {
        ticketCount += 1
        return CorrelationID(number: ticketCount)
    }

    /// Calls a server, possibly this server itself.
    func call<Call: PeerCall>(
        _ server: UInt32, _ call: Call, timeout: Duration = Call.timeout,
        then completion: @escaping Completion<Call.Response>
    ) {
        let ticket = newTicket()
        calls[ticket] = { result in
            completion(Result { () throws(Fault) in try Call.response(result.get(), of: server) })
        }
        outputs.append(.call(server, Call.kind, call.encoded, timeout: timeout, ticket))
    }

    /// Calls several servers, and continues with the responses that arrive before the timeout.
    func gather<Call: PeerCall>(
        _ call: Call, from servers: [UInt32], atMost milliseconds: Int64,
        then resume: @escaping ([UInt32: Call.Response]) -> Void
    ) {
        gatherResults(call, from: servers, atMost: milliseconds) { results in
            // A failed call counts as unanswered.
            resume(results.compactMapValues { try? $0.get() })
        }
    }

    /// Like ``gather(_:from:atMost:then:)``, with the errors of the calls that have failed.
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
    func ask(_ request: HostRequest, then completion: @escaping Completion<HostResponse>) {
        let ticket = newTicket()
        requests[ticket] = completion
        outputs.append(.ask(request, ticket))
    }

    /// Sends a command to the local metadata replica, and continues with the resulting offset.
    func commit(
        _ command: (CorrelationID) -> MetadataCommand, then completion: @escaping Completion<Offset>
    ) {
        let ticket = newTicket()
        commits[ticket] = completion
        outputs.append(.metadata(command(ticket)))
    }

    /// Returns a step that runs blocking work on the bucket and the disk, on another thread.
    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable (any Bucket) throws(Fault) -> Value
    ) -> Steps<Value> {
        Steps { [self] (next: @escaping Completion<any Sendable>) throws(Fault) in
            guard settings.remote != nil else { throw .noBucket }
            let ticket = newTicket()
            tasks[ticket] = next
            let task: BucketTask = { bucket in Result { () throws(Fault) in try work(bucket) } }
            outputs.append(.bucket(task, ticket))
        }
        .map { result in
            guard let value = result as? Value else { preconditionFailure("another task's result") }
            return value
        }
    }

    /// Returns a step that sends requests to the bucket, on another thread.
    func inBucket<Value: Sendable>(
        _ work: @escaping @Sendable (any Bucket) throws(BucketError) -> Value
    ) -> Steps<Value> {
        inBackground { bucket throws(Fault) in
            try onBucket { () throws(BucketError) in try work(bucket) }
        }
    }

    /// Runs the callback of a ticket.
    func complete(_ input: ControlInput) {
        switch input {
        case .called(let ticket, let result): calls.removeValue(forKey: ticket)?(result)
        case .responded(let ticket, let result): requests.removeValue(forKey: ticket)?(result)
        case .committed(let ticket, let result): commits.removeValue(forKey: ticket)?(result)
        case .stored(let ticket, let result): tasks.removeValue(forKey: ticket)?(result)
        case .observed: preconditionFailure("an observation has no ticket")
        }
    }
}

/// Runs bucket requests, and converts their error to a `Fault`.
func onBucket<Value>(_ body: () throws(BucketError) -> Value) throws(Fault) -> Value {
    try Result(catching: body).mapError { Fault($0) }.get()
}

extension Fault {
    package static let noBucket = Fault(
        .invalidSetting, "this server has no bucket", hint: "Set remote.bucket on all servers.")
}
