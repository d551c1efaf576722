// SPDX-License-Identifier: Apache-2.0

/// The pairs of a reader's and a writer's type that were compared, or are being compared.
///
/// A pair counts as compatible meanwhile, so that recursion ends. A failure holds under any
/// assumptions, so it is remembered; otherwise recursive alternatives would take exponential time.
struct Assumptions {
    struct Pair: Hashable {
        var reader: Int
        var writer: Int
    }

    private var pairs: Set<Pair> = []
    private var order: [Pair] = []
    private var failures: [Pair: SchemaError] = [:]

    /// Returns whether a pair has to be compared; throws if it has failed before.
    mutating func begin(_ pair: Pair) throws(SchemaError) -> Bool {
        if let failure = failures[pair] { throw failure }
        guard pairs.insert(pair).inserted else { return false }
        order.append(pair)
        return true
    }

    /// Notes a failure, and withdraws the later pairs, which may rest on this one.
    mutating func fail(_ pair: Pair, with error: SchemaError) {
        failures[pair] = error
        while pairs.contains(pair) { pairs.remove(order.removeLast()) }
    }

    /// Withdraws all pairs, and keeps the failures.
    mutating func withdrawAll() { (pairs, order) = ([], []) }
}
