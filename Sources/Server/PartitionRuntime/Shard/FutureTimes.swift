// SPDX-License-Identifier: Apache-2.0

/// Limits the warnings about records dated in the future: one per topic and hour, for at most 100
/// topics.
struct FutureTimes {
    /// Milliseconds that a client's clock may be ahead without a warning.
    static let tolerance: Int64 = 60_000
    /// Milliseconds between two warnings about a topic.
    static let period: Int64 = 3_600_000
    /// Limit of topics with a warning in a period.
    static let topicsMax = 100

    private var named: [String: Int64] = [:]

    /// Whether to warn about a topic now; `now` is a time of the monotonic clock in milliseconds.
    mutating func shouldName(_ topic: String, at now: Int64) -> Bool {
        if let last = named[topic], now - last < Self.period { return false }
        if named.count >= Self.topicsMax {
            named = named.filter { now - $0.value < Self.period }
            guard named.count < Self.topicsMax else { return false }
        }
        named[topic] = now
        return true
    }
}
