// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
internal import Synchronization

/// A bucket in memory with seeded faults.
///
/// A write that fails has taken effect, does so at the next ``landLateWrites()``, or never does.
/// Listings come in short pages, in any order. Objects can be lost, and writes be dropped.
package final class SimulatedBucket: Bucket {
    private struct State {
        var objects: [String: [UInt8]] = [:]
        var random: SplitMix64
        var failurePercent = 0
        /// A deletion has no bytes.
        var late: [(key: String, bytes: [UInt8]?)] = []
        var deleted: [String] = []
        var undeletable: Set<String> = []
        var dropPercent = 0
        /// A generator of its own, so that dropped writes change no other fault.
        var drops: SplitMix64
        var lost: [String] = []
        /// The number of each stored object in the order of the writes.
        var ages: [String: Int] = [:]
        var writeCount = 0
        let intact: SimulatedBucket?

        mutating func fails() -> Bool { failurePercent > 0 && random.next() % 100 < failurePercent }

        mutating func write(_ bytes: [UInt8]?, to key: String) {
            intact?[key] = bytes
            if bytes != nil, dropPercent > 0, drops.next() % 100 < dropPercent {
                return lost.append(key)
            }
            if bytes == nil, objects[key] != nil { deleted.append(key) }
            writeCount += 1
            (objects[key], ages[key]) = (bytes, bytes == nil ? nil : writeCount)
        }
    }

    private static let unavailable = BucketError(.unavailable, "the store is unavailable")

    private let state: Mutex<State>

    /// - Parameter intact: A bucket that gets all writes and deletions too, and loses nothing.
    package init(seed: UInt64 = 0, intact: SimulatedBucket? = nil) {
        state = Mutex(
            State(random: SplitMix64(seed: seed), drops: SplitMix64(seed: ~seed), intact: intact))
    }

    /// The share of calls that fail.
    package var failurePercent: Int {
        get { state.withLock { $0.failurePercent } }
        set { state.withLock { $0.failurePercent = newValue } }
    }

    /// The share of objects whose write succeeds without storing them.
    package var dropPercent: Int {
        get { state.withLock { $0.dropPercent } }
        set { state.withLock { $0.dropPercent = newValue } }
    }

    /// The keys whose deletion always fails.
    package var undeletable: Set<String> {
        get { state.withLock { $0.undeletable } }
        set { state.withLock { $0.undeletable = newValue } }
    }

    /// The keys of all objects, ascending.
    package var keys: [String] { state.withLock { $0.objects.keys.sorted() } }

    /// The keys of all objects, the oldest first.
    package var keysByAge: [String] {
        let ages = state.withLock { $0.ages }
        return keys.sorted { ages[$0] ?? 0 < ages[$1] ?? 0 }
    }

    /// The bytes of an object, without a call that could fail.
    package subscript(key: String) -> [UInt8]? {
        get { state.withLock { $0.objects[key] } }
        set { state.withLock { $0.objects[key] = newValue } }
    }

    /// Carries out the failed writes that are still on their way; returns whether there were any.
    @discardableResult
    package func landLateWrites() -> Bool {
        state.withLock { state in
            let late = exchange(&state.late, with: [])
            for (key, bytes) in late { state.write(bytes, to: key) }
            return !late.isEmpty
        }
    }

    /// Removes and returns the keys that were deleted since the last call.
    package func takeDeleted() -> [String] { state.withLock { exchange(&$0.deleted, with: []) } }

    /// Removes an object behind the back of its users.
    package func lose(_ key: String) {
        state.withLock { if $0.objects.removeValue(forKey: key) != nil { $0.lost.append(key) } }
    }

    /// Removes and returns the keys that were lost or dropped since the last call.
    package func takeLost() -> [String] { state.withLock { exchange(&$0.lost, with: []) } }

    package func put(_ key: String, _ content: ObjectContent) throws(BucketError) {
        var bytes: [UInt8] = []
        try content.write { bytes += $0 }
        precondition(bytes.count == content.size, "an object has another size than announced")
        try write(bytes, to: key)
    }

    package func delete(_ key: String) throws(BucketError) {
        guard !undeletable.contains(key) else { throw Self.unavailable }
        try write(nil, to: key)
    }

    private func write(_ bytes: [UInt8]?, to key: String) throws(BucketError) {
        let hasFailed = state.withLock { state in
            let fate = state.fails() ? 1 + state.random.next() % 3 : 0
            if fate <= 1 { state.write(bytes, to: key) }
            if fate == 2 { state.late.append((key, bytes)) }
            return fate > 0
        }
        if hasFailed { throw Self.unavailable }
    }

    package func get(_ key: String, range: Range<Int>) throws(BucketError) -> [UInt8] {
        guard !state.withLock({ $0.fails() }) else { throw Self.unavailable }
        guard let bytes = self[key] else {
            throw BucketError(.missingObject, "object \(key) does not exist")
        }
        return Array(bytes[range.clamped(to: bytes.indices)])
    }

    package func list(
        _ prefix: String, folders: Bool, page: ([ListedObject]) throws(BucketError) -> Void
    ) throws(BucketError) {
        var rest = state.withLock { state in
            var sizes: [String: Int] = [:]
            for (key, bytes) in state.objects where key.utf8.starts(with: prefix.utf8) {
                let slash = folders ? key.dropFirst(prefix.count).firstIndex(of: "/") : nil
                sizes[slash.map { String(key[...$0]) } ?? key] = slash == nil ? bytes.count : 0
            }
            return sizes.sorted { $0.key < $1.key }.map(ListedObject.init).shuffled(
                using: &state.random)[...]
        }
        repeat {
            guard !state.withLock({ $0.fails() }) else { throw Self.unavailable }
            try page(Array(rest.prefix(8)))
            rest = rest.dropFirst(8)
        } while !rest.isEmpty
    }
}
