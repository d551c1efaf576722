// SPDX-License-Identifier: Apache-2.0

internal import AccessCore

/// Decides whether a metadata log holds only what a server writes by itself when it starts alone.
///
/// Such a server may discard the log and join a cluster, if its partitions never had a record.
/// Every event that is not listed here counts as use, so new kinds of events are safe.
public struct StoreUse: Sendable, Equatable {
    /// Whether an event came from a user, a client or another server.
    public private(set) var isUsed = false

    private let store: StoreID
    private let bookTopic: String
    private var isFirstEvent = true
    private var hasDefaults = false

    /// The use of a store with an empty metadata log.
    ///
    /// - Parameter bookTopic: The topic that the server creates at its first start.
    public init(of store: StoreID, bookTopic: String) {
        self.store = store
        self.bookTopic = bookTopic
    }

    /// Takes the next event of the log, committed or not.
    public mutating func add(_ event: ClusterEvent) {
        if !isAutomatic(event) { isUsed = true }
        if case .topic(.setDefaults) = event { hasDefaults = true }
        isFirstEvent = false
    }

    private func isAutomatic(_ event: ClusterEvent) -> Bool {
        switch event {
        case .topicCreated(_, let name, _, let settings),
            .topic(.create(_, let name, _, let settings)):
            name == bookTopic && settings.isEmpty || name.hasPrefix(TopicName.internalPrefix)
        case .server(.found(let founder, _)): founder == store
        // A server records a new `node.id` by its own admission.
        case .server(.admit(let admitted, _, _)): admitted == store
        case .server(.start(let server, _)): server == ClusterState.founder
        case .server(.raiseFeatureLevel): true
        case .remote(let change): if case .begin = change.action { false } else { true }
        // The founder records those of its configuration.
        case .topic(.setDefaults): !hasDefaults
        // `auth.admins` enforces the rules of a new data directory.
        case .access(.setMode(.enforce)): isFirstEvent
        default: false
        }
    }
}
