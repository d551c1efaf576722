// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ClusterCore
package import Completions
internal import Faults
internal import HostCore

/// Joins this server to its cluster each time the server starts.
package final class ClusterJoiner {
    /// Milliseconds for which a removed server stays connected, so that it learns of its removal.
    package static let removalGracePeriod = PeerTracker.removalGracePeriod

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate
    private let defaults: ConfiguredDefaults
    /// The addresses, named listeners and other properties with which this server has started.
    ///
    /// The value is `nil` until the metadata log has the `start` event of this process.
    private var joinedStart: ServerStart?
    /// Whether a proposal that registers the named listeners is in progress.
    private var isRegisteringListeners = false

    init(
        _ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate,
        _ defaults: ConfiguredDefaults
    ) {
        self.context = context
        self.proposals = proposals
        self.gate = gate
        self.defaults = defaults
    }

    /// Founds the cluster if necessary, and commits the event that says this server has started.
    ///
    /// Calls `completion` once this server has the cluster's state, and the other servers know that
    /// it has started. The founding server also creates the consumer groups' internal log first.
    /// The call may be repeated after a failure.
    package func join(_ start: ServerStart, then completion: @escaping Completion<Void>) {
        Steps { [self] next in foundCluster(with: start, then: next) }
            .then { [self] _, next in commitStart(start, then: next) }
            .then { [self] _, next in commitNameChange(then: next) }
            .then { [self] _, next in finishDefaultsChange(then: next) }
            .then { [self] _, next in initializeSingleServerCluster(then: next) }
            .then { [self] _, next in registerListeners(then: next) }
            // Wait until the other servers know that this server has started, because a client may
            // then ask any of them to put replicas on this server.
            .then { [proposals] _, next in proposals.awaitEffect(then: next) }
            .then { [self] _, next in createGroupLog(then: next) }
            .run(then: completion)
    }

    /// Registers this server's named listeners once the cluster's feature level supports them.
    func tick() {
        guard !isRegisteringListeners, !listenerRegistrationEvents(context.state).isEmpty else {
            return
        }
        isRegisteringListeners = true
        // The next tick repeats a failed attempt.
        proposals.submitOnce(listenerRegistrationEvents) { _ in self.isRegisteringListeners = false
        }
    }

    /// Turns on the enforcement of access rules in a new data directory, if the settings ask for
    /// it.
    ///
    /// This must be the first change in the metadata log. Otherwise a crash could leave a data
    /// directory that is no longer new, and that enforces no rules.
    package func enforceAccessIfNew(then completion: @escaping Completion<Void>) {
        proposals.propose(then: completion, initialAccessEvents)
    }

    /// The event that turns on the enforcement of access rules.
    ///
    /// The result is empty unless the cluster state is new and the settings ask for enforcement.
    private func initialAccessEvents(_ state: ClusterState) -> [ClusterEvent] {
        state.revision == 0 && context.settings.enforcesAccessIfNew
            ? [.access(.setMode(.enforce))] : []
    }

    private func foundCluster(with start: ServerStart, then completion: @escaping Completion<Void>)
    {
        let settings = context.settings
        guard context.localServer == ClusterState.founder else { return completion(.success(())) }
        proposals.propose(then: completion) { state in
            guard state.clusterID == nil else { return [] }
            return self.initialAccessEvents(state)
                + [.server(.found(store: settings.identity.store, name: settings.name))]
                + self.initialLevelEvents(with: start)
        }
    }

    /// The events that raise a new cluster to the feature level that its founder used as a
    /// standalone server.
    ///
    /// These events are committed together with the event that founds the cluster. Otherwise a
    /// server that is limited to a lower feature level could join in between, and copy data in
    /// newer formats.
    private func initialLevelEvents(with start: ServerStart) -> [ClusterEvent] {
        guard gate.recordedLevel > ClusterState.accessLevel else { return [] }
        var start = start
        start.featureLevel = min(start.featureLevel, gate.recordedLevel)
        start.namedListeners = []
        return [
            .server(.start(context.localServer, start)),
            .server(.raiseFeatureLevel(to: start.featureLevel)),
        ]
    }

    /// Commits this server's `start` event, which has its addresses and feature level.
    private func commitStart(
        _ start: ServerStart, mayRetry: Bool = true, then completion: @escaping Completion<Void>
    ) {
        proposals.submit { [context] state in
            // A server announces at most its configured feature level limit, because the controller
            // raises the cluster's level to the lowest announced level. But the cluster refuses a
            // server that announces less than the cluster's current level. So if that level already
            // exceeds the limit, use it as the limit.
            var start = start
            let limit = max(context.settings.featureLevelMax, state.featureLevel)
            start.featureLevel = min(start.featureLevel, limit)
            if state.featureLevel < ClusterState.listenersLevel { start.namedListeners = [] }
            return [.server(.start(context.localServer, start))]
        } then: { [self] result in
            switch result {
            case .success:
                joinedStart = start
                context.publishViewChange(.joined)
                completion(.success(()))
            // The event may have been refused because this server did not know the cluster's
            // feature level. The server knows the level by now, so retry once.
            case .failure(let fault) where fault.code == .unsupportedFormat && mayRetry:
                commitStart(start, mayRetry: false, then: completion)
            case .failure(let fault): completion(.failure(fault))
            }
        }
    }

    /// Registers this server's named listeners if its `start` event left them out.
    ///
    /// The event leaves them out if the server did not know the cluster's feature level yet.
    private func registerListeners(then completion: @escaping Completion<Void>) {
        guard !listenerRegistrationEvents(context.state).isEmpty else {
            return completion(.success(()))
        }
        proposals.propose(then: completion, listenerRegistrationEvents)
    }

    /// A repeat of this server's `start` event, with the named listeners added.
    ///
    /// The result is empty if the listeners are already registered, or the feature level is too
    /// low.
    private func listenerRegistrationEvents(_ state: ClusterState) -> [ClusterEvent] {
        guard state.featureLevel >= ClusterState.listenersLevel, let joinedStart,
            var start = state.server(context.localServer)?.start, start.id == joinedStart.id,
            start.namedListeners != joinedStart.namedListeners
        else { return [] }
        start.namedListeners = joinedStart.namedListeners
        return [.server(.start(context.localServer, start))]
    }

    /// Records a new `node.id` of this server, unless another server has that name.
    private func commitNameChange(then completion: @escaping Completion<Void>) {
        let settings = context.settings
        guard let known = context.state.server(context.localServer), known.name != settings.name
        else {
            return completion(.success(()))
        }
        proposals.submit { _ in
            [.server(.admit(store: settings.identity.store, name: settings.name, silent: nil))]
        } then: { [context] result in
            guard case .failure(let fault) = result, fault.code == .invalidArgument else {
                return completion(result.map { _ in })
            }
            context.log(
                .warning, "this server keeps its previous name in the cluster",
                ["name": known.name, "reason": fault.message])
            completion(.success(()))
        }
    }

    /// On a cluster's only server, finishes a pending change of the configured topic defaults.
    ///
    /// Existing topics that must keep an old value get that value as an override.
    private func finishDefaultsChange(then completion: @escaping Completion<Void>) {
        guard context.state.servers.count == 1 else { return completion(.success(())) }
        defaults.finishChange(then: completion)
    }

    /// Commits the feature level and the topic defaults of a cluster that has only one server.
    ///
    /// Once the level is raised, servers on older releases may be unable to join. That is
    /// acceptable, because they could not join anyway: if this server used to be standalone, its
    /// metadata log may begin with a snapshot, which they cannot read.
    private func initializeSingleServerCluster(then completion: @escaping Completion<Void>) {
        guard context.state.servers.count == 1 else { return completion(.success(())) }
        let defaults = context.settings.topicDefaults.entries
        proposals.propose(then: completion) { state in
            guard state.servers.count == 1 else { return [] }
            return state.featureLevelUpgrade
                + (state.topicDefaults.isEmpty ? [.topic(.setDefaults(defaults))] : [])
        }
    }

    /// On the founding server, creates the internal log of the consumer groups if it is missing.
    private func createGroupLog(then completion: @escaping Completion<Void>) {
        guard context.localServer == ClusterState.founder,
            context.state.topic(GroupsTopic.name) == nil
        else {
            return completion(.success(()))
        }
        proposals.propose(then: completion) { [context] state throws(Fault) in
            guard state.topic(GroupsTopic.name) == nil else { return [] }
            // If this server used to be standalone, keep the log on this server until the existing
            // consumer groups have been copied into the log.
            let partitions =
                context.settings.postponesGroupLogMoves
                ? Array(
                    repeating: ReplicaSet(voters: [context.localServer]),
                    count: GroupsTopic.partitionCount)
                : try Placement.choose(
                    partitionCount: GroupsTopic.partitionCount, replicas: .auto,
                    on: context.view.loads)
            return [
                .topic(
                    .create(
                        id: GroupsTopic.id, name: GroupsTopic.name, partitions: partitions,
                        settings: GroupsTopic.settings))
            ]
        }
    }
}
