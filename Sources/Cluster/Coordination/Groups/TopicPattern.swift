// SPDX-License-Identifier: Apache-2.0

internal import Expressions
package import Faults

/// A subscription's pattern in RE2 syntax, and the topic names that it matches as a whole.
///
/// Each name is matched once, and the work comes in slices, so that the owner can interleave
/// patterns.
package struct TopicPattern: Sendable {
    private struct Verdict {
        /// The automaton states visited.
        var work: Int32
        var isMatch: Bool
    }

    private static let sizeMax = 8192
    private static let stateCountMax = 10_000
    /// The automaton states that all names may visit; a name usually takes less than a hundred.
    private static let workMax = 20_000_000
    /// The work after which a slice ends with the current name.
    private static let sliceWork = 50_000

    private let expression: Expression
    private var names: [String] = []
    /// One for each name; `nil` until it is matched.
    private var verdicts: [Verdict?] = []
    /// The index of the next name, and the results of those before it.
    private var next = 0
    private var matches: [String] = []
    /// Includes remembered verdicts, so that every coordinator rejects the same patterns.
    private var totalWork = 0

    /// Compiles a pattern.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` if it is invalid or too large.
    package init(_ text: String) throws(Fault) {
        var work = Self.sliceWork
        do throws(Expression.Problem) {
            expression = try Expression(
                text, sizeMax: Self.sizeMax, stateCountMax: Self.stateCountMax, work: &work)
        } catch {
            throw Self.fault(error)
        }
    }

    /// Replaces the names, and keeps the verdicts on those that remain; both lists are ascending.
    package mutating func follow(_ current: [String]) {
        var kept: [Verdict?] = []
        var index = 0
        for name in current {
            while index < names.count, names[index] < name { index += 1 }
            kept.append(index < names.count && names[index] == name ? verdicts[index] : nil)
        }
        names = current
        verdicts = kept
        next = 0
        matches = []
        totalWork = 0
    }

    /// Does one slice of the work.
    ///
    /// - Returns: The names that match; `nil` if work remains.
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` if the pattern is too expensive.
    package mutating func advance() throws(Fault) -> [String]? {
        var spent = 0
        while next < names.count, totalWork <= Self.workMax {
            guard let verdict = verdicts[next] else {
                guard spent < Self.sliceWork else { return nil }
                let fresh = try match(names[next])
                verdicts[next] = fresh
                spent += Int(fresh.work)
                continue
            }
            if verdict.isMatch { matches.append(names[next]) }
            totalWork += Int(verdict.work)
            next += 1
        }
        guard totalWork <= Self.workMax else { throw Self.fault(.tooMuchWork) }
        return matches
    }

    private func match(_ name: String) throws(Fault) -> Verdict {
        var left = Self.workMax
        do throws(Expression.Problem) {
            let isMatch = try expression.matches(name, work: &left)
            return Verdict(work: Int32(Self.workMax - left), isMatch: isMatch)
        } catch {
            throw Self.fault(error)
        }
    }

    private static func fault(_ problem: Expression.Problem) -> Fault {
        let reason =
            switch problem {
            case .syntax: "is not a supported RE2 regular expression"
            case .tooLarge:
                "is nested too deeply, or exceeds \(sizeMax) bytes or \(stateCountMax) states"
            case .tooMuchWork: "is too expensive to match against all topics"
            }
        return Fault(.invalidArgument, "the topic pattern \(reason)")
    }
}
