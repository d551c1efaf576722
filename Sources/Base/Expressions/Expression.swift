// SPDX-License-Identifier: Apache-2.0

/// A regular expression that is matched against a text in time linear in both.
///
/// Expressions come from the network, so none may block a server: the search follows all
/// automaton states at once ("Programming Techniques: Regular expression search algorithm",
/// Thompson 1968), and each step draws on a work budget. The syntax is a subset of RE2:
/// literals, `.`, classes with ranges, Perl and POSIX classes, `* + ? {m,n}` and their lazy
/// forms, `|`, groups, `^ $ \A \z \b \B`, the flags `i m s U`, `\Q…\E` and the usual escapes.
/// Unsupported are Unicode classes (`\p`), octal escapes and, as in RE2, backreferences and
/// lookaround.
package struct Expression: Sendable {
    /// Why an expression was rejected.
    package enum Problem: Error, Sendable, Equatable {
        /// The syntax is invalid or unsupported.
        case syntax
        /// The expression is too long, too deeply nested, or needs too many states.
        case tooLarge
        /// The work budget is exhausted.
        case tooMuchWork
    }

    /// The work budget for all expressions of one query: states created plus states visited.
    ///
    /// Takes some milliseconds at most; ordinary expressions cost a few thousand.
    package static let workMax = 200_000

    /// One state of the automaton.
    enum State: Sendable {
        /// Consumes a scalar of the set and continues with the next state.
        case take(ScalarSet)
        /// Continues with both states.
        case split(Int, Int)
        /// Continues with the given state.
        case jump(Int)
        /// Continues with the next state if the assertion holds.
        case assert(Assertion)
        /// The expression matches.
        case found
    }

    /// Conditions on a position between two scalars.
    enum Assertion: Sendable {
        case textStart
        case textEnd
        case lineStart
        case lineEnd
        case wordBoundary
        case noWordBoundary
    }

    private let states: [State]

    /// Parses and compiles an expression.
    ///
    /// - Parameters:
    ///   - sizeMax: The maximum length of the expression, in bytes.
    ///   - stateCountMax: The maximum number of states of the automaton.
    ///   - work: The work budget, reduced by the work done.
    package init(
        _ text: String, sizeMax: Int = 1024, stateCountMax: Int = 2048, work: inout Int
    ) throws(Problem) {
        guard text.utf8.count <= sizeMax else { throw .tooLarge }
        var parser = ExpressionParser(text)
        let node = try parser.parse()
        var builder = AutomatonBuilder(stateCountMax: stateCountMax, work: work)
        defer { work = builder.work }
        try builder.add(node)
        builder.states.append(.found)
        states = builder.states
    }

    /// Returns whether the expression matches anywhere in a text.
    ///
    /// - Parameter work: The work budget, reduced by the work done.
    package func occurs(in text: String, work: inout Int) throws(Problem) -> Bool {
        try run(over: text, isAnchored: false, work: &work)
    }

    /// Returns whether the expression matches a whole text.
    ///
    /// - Parameter work: The work budget, reduced by the work done.
    package func matches(_ text: String, work: inout Int) throws(Problem) -> Bool {
        try run(over: text, isAnchored: true, work: &work)
    }

    private func run(over text: String, isAnchored: Bool, work: inout Int) throws(Problem) -> Bool {
        let scalars = Array(text.unicodeScalars)
        var search = Search(states: states, isAnchored: isAnchored)
        for position in 0...scalars.count {
            let before = position > 0 ? scalars[position - 1] : nil
            let after = position < scalars.count ? scalars[position] : nil
            let isFound = try search.step(before: before, after: after, work: &work)
            if isFound { return true }
        }
        return false
    }
}

/// A running search, which follows all active states at once.
private struct Search {
    let states: [Expression.State]
    /// Whether a match must span the whole text.
    let isAnchored: Bool
    /// The states to enter in the next step.
    private var next: [Int] = []
    /// By state, the last position at which it was entered; each is entered once per position.
    private var entered: [Int]
    private var position = 0
    private var pending: [Int] = []

    init(states: [Expression.State], isAnchored: Bool) {
        self.isAnchored = isAnchored
        self.states = states
        entered = Array(repeating: -1, count: states.count)
    }

    /// Enters all states that are reachable between two scalars, and consumes the second one.
    ///
    /// - Returns: Whether the expression matches.
    mutating func step(
        before: Unicode.Scalar?, after: Unicode.Scalar?, work: inout Int
    ) throws(Expression.Problem) -> Bool {
        defer { position += 1 }
        // The previous step has emptied `pending`.
        swap(&pending, &next)
        if !isAnchored || position == 0 { pending.append(0) }
        while let state = pending.popLast() {
            guard entered[state] < position else { continue }
            entered[state] = position
            work -= 1
            guard work > 0 else { throw .tooMuchWork }
            switch states[state] {
            case .found: if !isAnchored || after == nil { return true }
            case .jump(let index): pending.append(index)
            case .split(let first, let second):
                pending.append(second)
                pending.append(first)
            case .assert(let assertion):
                if assertion.holds(between: before, and: after) { pending.append(state + 1) }
            case .take(let set):
                if let after, set.contains(after) { next.append(state + 1) }
            }
        }
        return false
    }
}

extension Expression.Assertion {
    fileprivate func holds(between before: Unicode.Scalar?, and after: Unicode.Scalar?) -> Bool {
        switch self {
        case .textStart: before == nil
        case .textEnd: after == nil
        case .lineStart: before == nil || before == "\n"
        case .lineEnd: after == nil || after == "\n"
        case .wordBoundary: isWord(before) != isWord(after)
        case .noWordBoundary: isWord(before) == isWord(after)
        }
    }

    private func isWord(_ scalar: Unicode.Scalar?) -> Bool {
        scalar.map(ScalarSet.word.contains) ?? false
    }
}
