// SPDX-License-Identifier: Apache-2.0

/// The pairs of a reader's and a writer's type that count as compatible, so that recursion ends.
///
/// A pair is added before it is compared.
struct Assumptions {
    private struct Pair: Hashable {
        var reader: Int
        var writer: Int
    }

    private var pairs: Set<Pair> = []
    private var order: [Pair] = []

    var count: Int { order.count }

    /// Returns whether the pair is new.
    mutating func add(_ reader: Int, _ writer: Int) -> Bool {
        let pair = Pair(reader: reader, writer: writer)
        guard pairs.insert(pair).inserted else { return false }
        order.append(pair)
        return true
    }

    /// Removes the pairs of a failed attempt, which may rest on each other.
    mutating func withdraw(after count: Int) {
        while order.count > count { pairs.remove(order.removeLast()) }
    }
}
