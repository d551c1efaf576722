// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Expressions
internal import Faults

/// A regular expression that selects things by their whole names.
struct NamePattern: Sendable {
    let text: String
    private let expression: Expression

    /// Parses the value of an option.
    init(_ text: String) throws {
        self.text = text
        var work = Expression.workMax
        do throws(Expression.Problem) {
            expression = try Expression(text, work: &work)
        } catch {
            throw ValidationError("expected a regular expression in RE2 syntax, such as 'test-.*'")
        }
    }

    /// Returns the matching names; throws `missing` if there are none.
    func matches(among names: [String], noun: String, missing: ErrorCode) throws(Fault) -> [String]
    {
        var found: [String] = []
        for name in names where try matches(name) { found.append(name) }
        guard found.isEmpty else { return found }
        throw Fault(
            missing, "no \(noun) matches \(text.excerpt)",
            hint: "The pattern is a regular expression for the whole name, in which .* is any text."
        )
    }

    private func matches(_ name: String) throws(Fault) -> Bool {
        var work = Expression.workMax
        do throws(Expression.Problem) {
            return try expression.matches(name, work: &work)
        } catch {
            throw Fault(
                .invalidUsage, "the pattern is too complex for the name \(name.excerpt)",
                hint: "Use a simpler pattern.")
        }
    }

    /// The hint for an unknown name that looks like a shell's pattern; `nil` for other names.
    static func hint(forName name: String) -> String? {
        guard name.contains("*") else { return nil }
        let pattern = name.replacing(".*", with: "*").replacing(".", with: #"\."#)
            .replacing("*", with: ".*")
        return "To select by a pattern: --pattern \(ShellWord.quoted(pattern))"
    }
}
