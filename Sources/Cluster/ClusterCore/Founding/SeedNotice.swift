// SPDX-License-Identifier: Apache-2.0

/// A notice of a new server to the others that start from the same list of seeds.
///
/// Gossip carries it as text: list, place, store and promise, with `/` between them and `-` for no
/// promise.
public struct SeedNotice: Sendable, Equatable {
    /// A hash of the list, by which servers notice that theirs differ; without `/`.
    public var list: String
    /// The server's place in the list, from 0.
    public var position: Int
    /// The server's empty store.
    public var store: StoreID
    /// The store of the first server of the list, once this server has written down that it joins
    /// the cluster of that one and no other.
    public var promise: StoreID?

    /// A notice with these values.
    public init(list: String, position: Int, store: StoreID, promise: StoreID? = nil) {
        self.list = list
        self.position = position
        self.store = store
        self.promise = promise
    }

    /// The notice as text.
    public var text: String { "\(list)/\(position)/\(store.text)/\(promise?.text ?? "-")" }

    /// Parses a notice; `nil` if it is malformed.
    public init?(text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 4, !parts[0].isEmpty, let position = Int(parts[1]), position >= 0,
            let store = StoreID(text: parts[2])
        else { return nil }
        let promise = StoreID(text: parts[3])
        guard promise != nil || parts[3] == "-" else { return nil }
        self.init(list: parts[0], position: position, store: store, promise: promise)
    }
}
