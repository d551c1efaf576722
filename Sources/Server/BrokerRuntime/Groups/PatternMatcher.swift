// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Coordination
internal import Faults
internal import GroupCore

/// Matches the patterns of subscriptions against the topics of this server.
///
/// All members of a group ask after each change of topics, so results are cached. As an actor it
/// occupies at most one thread, however many clients send expensive patterns.
actor PatternMatcher {
    private static let cachedMax = 256

    private let catalog: Catalog
    /// The version of the catalog that the results are for.
    private var version: UInt64 = 0
    /// By the pattern's bytes.
    private var results: [[UInt8]: Result<[String], Fault>] = [:]

    init(_ catalog: Catalog) { self.catalog = catalog }

    /// Returns the names that match, ascending; internal topics never do.
    func topics(matching pattern: String) throws(Fault) -> [String] {
        let (key, current) = (Array(pattern.utf8), catalog.version)
        if version != current || results.count > Self.cachedMax {
            results = [:]
            version = current
        }
        if let known = results[key] { return try known.get() }
        let names = catalog.names.filter { !TopicName.isInternal($0) }
        let result = Result { () throws(Fault) -> [String] in
            try ConsumerHeartbeat.Resolution(matching: pattern, in: names).topics
        }
        results[key] = result
        return try result.get()
    }
}
