// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
public import Faults
internal import Logging
internal import Records
internal import Synchronization

/// Reads and changes the topic defaults of a cluster.
///
/// The event replaces all defaults, so only the controller proposes it, one change at a time and from
/// its latest state: concurrent changes of different defaults are all kept.
public struct TopicDefaultsAdmin: Sendable {
    private let broker: Broker

    /// Administers the defaults through a server.
    public init(_ broker: Broker) { self.broker = broker }

    /// Whether the cluster has recorded the defaults; otherwise they are this server's own.
    public var areRecorded: Bool { !broker.threads.cluster.current.topicDefaults.isEmpty }

    /// The defaults that act on this server, sorted by name.
    public var settings: [SettingDescription] {
        zip(broker.topicDefaults.entries, TopicDefaults().entries).map { entry, builtIn in
            SettingDescription(name: entry.name, value: entry.value, isSet: entry != builtIn)
        }
    }

    /// Changes defaults on all servers, for existing topics too.
    ///
    /// - Parameter reset: Defaults to restore to their built-in values.
    public func configure(set: [String: String], reset: [String]) async throws(Fault) {
        guard broker.threads.link != nil else {
            throw Fault(
                .invalidSetting, "a standalone server takes its topic defaults from its settings",
                hint: "Change topics.default.* there, and restart the server.")
        }
        let changes = Broker.sorted(set)
        try broker.check(changes)
        // Validates names and values, which also bounds their size.
        _ = try entries(set: changes, reset: reset)
        guard !changes.isEmpty || !reset.isEmpty else { return }
        try TopicSettingsReview(of: await broker.survey()).checkChange()
        let request = ClusterEvent.topic(
            .configure(id: TopicID(high: 0, low: 0), set: changes, reset: Set(reset).sorted()))
        try await broker.metadata.log.partition.waitForLeadership()
        let answer = try await broker.callController(
            .defaults, request.encoded, timeout: .seconds(10))
        try await ControllerRead(broker: broker).follow(to: answer)
        try await broker.waitForEffect()
    }

    // MARK: On the controller

    /// Carries out a ``ClusterCall/defaults``.
    func answer(_ payload: [UInt8]) async throws(Fault) -> [UInt8] {
        guard case .topic(.configure(_, let set, let reset))? = ClusterEvent(payload) else {
            throw Fault(.invalidArgument, "malformed change of topic defaults")
        }
        try await record { () throws(Fault) in try entries(set: set, reset: reset) }
        var answer: [UInt8] = []
        answer.appendBigEndian(broker.metadata.log.partition.highWatermark.rawValue)
        return answer
    }

    /// Records the defaults of an upgraded cluster, if all its servers are configured alike.
    func adoptIfAgreed() async {
        guard let agreed = TopicSettingsReview(of: await broker.survey()).agreedDefaults else {
            return
        }
        do throws(Fault) {
            try await record { areRecorded ? nil : agreed }
        } catch {
            broker.logger.debug("topic defaults not recorded", metadata: ["reason": "\(error)"])
        }
    }

    private func entries(set: [TopicOverride], reset: [String]) throws(Fault) -> [TopicOverride] {
        try TopicDefaults.entries(
            of: broker.threads.cluster.current, configured: broker.settings.configuredDefaults,
            set: set, reset: reset)
    }

    /// Commits the entries that follow from the latest state; `nil` changes nothing.
    private func record(
        _ decide: @escaping @Sendable () throws(Fault) -> [TopicOverride]?
    ) async throws(Fault) {
        try await broker.changes.run { [broker] () throws(Fault) in
            // No other controller can come between the state and the append within one term.
            guard let term = broker.metadata.log.partition.published.withLock({ $0.leadingTerm })
            else { throw Broker.noController }
            try broker.catchUp()
            guard let entries = try decide() else { return }
            let change = (ClusterEvent.topic(.setDefaults(entries)), Broker.newRequest())
            if case .refused(let fault) = try broker.commitHere([change], inTerm: term).outcomes[0]
            {
                throw fault
            }
        }
    }
}
