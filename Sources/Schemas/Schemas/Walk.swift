// SPDX-License-Identifier: Apache-2.0

/// The place of a recursion in a schema or in data, with its limits of depth and work.
struct Walk {
    private let depthMax: Int
    private var stepsLeft: Int
    /// A step without a name counts for the depth only.
    private var steps: [String?] = []

    init(depthMax: Int = 100, steps: Int = 1_000_000) {
        self.depthMax = depthMax
        stepsLeft = steps
    }

    /// Whether a limit was reached, after which every step fails.
    var isExhausted: Bool { stepsLeft < 0 }

    /// The number of steps to the present place, for ``back(to:)``.
    var depth: Int { steps.count }

    mutating func enter(_ step: String? = nil) throws(SchemaError) {
        steps.append(step)
        try spend(1)
        guard steps.count > depthMax else { return }
        stepsLeft = -1
        throw SchemaError("the nesting is deeper than \(depthMax) levels")
    }

    mutating func leave() { steps.removeLast() }

    /// Returns to an earlier place after an attempt has failed; throws if a limit was the cause.
    mutating func back(to depth: Int, after error: SchemaError) throws(SchemaError) {
        guard !isExhausted else { throw error }
        steps.removeLast(steps.count - depth)
    }

    mutating func spend(_ count: Int) throws(SchemaError) {
        stepsLeft -= count
        guard !isExhausted else { throw error("too complex: the limit of steps is reached") }
    }

    /// An error at the present place, or at one of its members.
    func error(_ reason: String, at member: String? = nil) -> SchemaError {
        SchemaError(reason, path: (steps + [member]).compactMap { $0 })
    }
}
