// SPDX-License-Identifier: Apache-2.0

internal import Expressions
package import Faults
package import GroupCore

extension ConsumerHeartbeat.Resolution {
    private static let sizeMax = 8192
    private static let stateCountMax = 10_000
    /// The automaton states that one resolution may visit; a name usually takes less than a hundred.
    private static let workMax = 20_000_000

    /// Selects the topic names that a pattern in RE2 syntax matches as a whole.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` if the pattern is invalid or exceeds a limit.
    package init(matching pattern: String, in names: [String]) throws(Fault) {
        var work = Self.workMax
        var topics: [String] = []
        do throws(Expression.Problem) {
            let expression = try Expression(
                pattern, sizeMax: Self.sizeMax, stateCountMax: Self.stateCountMax, work: &work)
            for name in names {
                if try expression.matches(name, work: &work) { topics.append(name) }
            }
        } catch {
            throw Fault(.invalidArgument, "the topic pattern \(Self.explain(error))")
        }
        self.init(pattern: pattern, topics: topics)
    }

    private static func explain(_ problem: Expression.Problem) -> String {
        switch problem {
        case .syntax: "is not a supported RE2 regular expression"
        case .tooLarge:
            "is nested too deeply, or exceeds \(sizeMax) bytes or \(stateCountMax) states"
        case .tooMuchWork: "is too expensive to match against all topics"
        }
    }
}
