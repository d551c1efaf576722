// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Admits new servers to the cluster.
///
/// A new server may send its admission request to any member.
struct ServerAdmission {
    /// Milliseconds for which a server must be unreachable before a new server may take its name.
    ///
    /// The delay is longer than most restarts take.
    static let nameTakeoverDelay: Int64 = 30_000

    private let context: ControlContext
    private let proposals: Proposals

    init(_ context: ControlContext, _ proposals: Proposals) {
        self.context = context
        self.proposals = proposals
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(AdmitCall.self) { [self] call, _, completion in
            admit(call) { result in
                // Remember a permanent refusal, so that the cluster status shows it.
                switch result {
                case .success:
                    context.publishViewChange(.admission(call.store, name: call.name, refusal: nil))
                case .failure(let fault) where !fault.code.isRetryable:
                    context.publishViewChange(
                        .admission(call.store, name: call.name, refusal: fault))
                case .failure: break
                }
                completion(result.map { AdmitCall.Response(state: context.state) })
            }
        }
    }

    private func admit(_ call: AdmitCall, then completion: @escaping Completion<Void>) {
        Steps { next in assignNumber(call, then: next) }
            .then { number, next in recordStart(of: number, call, then: next) }
            .run(then: completion)
    }

    /// Commits the admission, and passes the new server's number to `completion`.
    private func assignNumber(_ call: AdmitCall, then completion: @escaping Completion<UInt32>) {
        proposals.submit { state throws(Fault) in
            // Check the feature level before admitting the server. Otherwise a server whose level
            // is too low would become a member, but the cluster would refuse the event with its
            // addresses.
            guard call.start.featureLevel >= state.featureLevel else {
                throw Fault(
                    .unsupportedFormat,
                    "\(TopicName.quoted(call.name)) supports feature level "
                        + "\(call.start.featureLevel), but the cluster uses \(state.featureLevel)")
            }
            let isKnown = state.servers.contains { $0.store == call.store }
            let holder = isKnown ? nil : state.namesake(of: call.store, named: call.name)
            let silent = holder.flatMap { context.view.isConnected($0) ? nil : $0 }
            return [.server(.admit(store: call.store, name: call.name, silent: silent))]
        } then: { result in
            guard case .server(let number)? = result.value?.first else {
                let unassigned = Fault(.internalError, "the admission assigned no server number")
                return completion(.failure(result.failure ?? unassigned))
            }
            completion(.success(number))
        }
    }

    /// Commits the admitted server's `start` event, which has its addresses and feature level.
    private func recordStart(
        of number: UInt32, _ call: AdmitCall, then completion: @escaping Completion<Void>
    ) {
        Steps { next in proposals.propose(then: next) { _ in [.server(.start(number, call.start))] }
        }
        .map { _ in
            context.log(.notice, "admitted a server", ["server": "\(number)", "name": call.name])
        }
        .run(then: completion)
    }

    /// Throws if a new server would take the name of an old server that may come back or is still
    /// needed.
    ///
    /// The controller runs this check, not the member that received the admission request. That
    /// member may have lost its connection to the old server while all other servers still reach
    /// the old server.
    static func checkNameTakeover(_ event: ClusterEvent, in context: ControlContext) throws(Fault) {
        guard case .server(.admit(_, let name, let silent?)) = event else { return }
        let view = context.view
        let holder = "server \(silent) already has the name \(TopicName.quoted(name))"
        guard let silence = view.disconnectedTime(of: silent, at: context.now.milliseconds),
            !view.isReachableIndirectly(silent)
        else { throw Fault(.invalidArgument, "\(holder), and is connected") }
        guard silence >= nameTakeoverDelay else {
            // This error is temporary: the new server asks again.
            throw Fault(
                .joinFailed,
                "\(holder), and must be unreachable for \(nameTakeoverDelay / 1000) s before "
                    + "it can be replaced")
        }
        try view.state.checkReplaceable(silent, without: view.unreachableServers)
    }
}
