// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Coordination
internal import Faults

/// Matches the patterns of subscriptions against the topics of this server.
///
/// Members with the same pattern share its work and its results. As an actor it occupies at most
/// one thread, and callers take turns, so that an expensive pattern does not expire the sessions of
/// other groups.
actor PatternMatcher {
    /// A class, so that its callers can finish after it was evicted.
    private final class Entry {
        var pattern: TopicPattern
        /// The version of the catalog that the pattern follows.
        var version: UInt64?
        var lastUse: UInt64 = 0

        init(_ pattern: TopicPattern) { self.pattern = pattern }
    }

    private static let entriesMax = 256

    private let catalog: Catalog
    /// The names that all patterns share, and their version of the catalog.
    private var names: [String] = []
    private var version: UInt64?
    /// By the pattern's bytes.
    private var entries: [[UInt8]: Entry] = [:]
    private var useCount: UInt64 = 0

    init(_ catalog: Catalog) { self.catalog = catalog }

    /// Returns the names that match, ascending; internal topics never do.
    func topics(matching text: String) async throws(Fault) -> [String] {
        let current = catalog.version
        if version != current {
            names = catalog.names.filter { !TopicName.isInternal($0) }
            version = current
        }
        let entry = try findEntry(text)
        if entry.version != current {
            entry.pattern.follow(names)
            entry.version = current
        }
        // Each slice matches at least one name.
        while true {
            if let matches = try entry.pattern.advance() { return matches }
            await Task.yield()
        }
    }

    private func findEntry(_ text: String) throws(Fault) -> Entry {
        let key = Array(text.utf8)
        let entry: Entry
        if let known = entries[key] {
            entry = known
        } else {
            entry = Entry(try TopicPattern(text))
            entries[key] = entry
        }
        useCount += 1
        entry.lastUse = useCount
        if entries.count > Self.entriesMax,
            let oldest = entries.min(by: { $0.value.lastUse < $1.value.lastUse })
        {
            entries[oldest.key] = nil
        }
        return entry
    }
}
