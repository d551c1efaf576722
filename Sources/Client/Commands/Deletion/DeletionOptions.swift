// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Faults

/// The options of the commands that delete things by names and patterns.
struct DeletionOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Select all whose whole name matches this regular expression; may be repeated.",
            valueName: "regex"),
        transform: NamePattern.init)
    var pattern: [NamePattern] = []

    @Flag(help: "List what would be deleted, and delete nothing.")
    var dryRun = false

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    /// Throws unless the command has a name or a pattern.
    func check(_ names: [String], noun: String) throws(Fault) {
        guard names.isEmpty, pattern.isEmpty else { return }
        throw Fault(
            .invalidUsage, "a \(noun) or --pattern is required",
            hint: "Name one or more \(noun)s, or select them as in --pattern 'test-.*'.")
    }

    /// Whether the command names one thing, and has no pattern.
    func isSingle(_ names: [String]) -> Bool { names.count == 1 && pattern.isEmpty }

    /// Returns the names, followed by the matches of the patterns, each once.
    ///
    /// - Parameters:
    ///   - missing: The error for a pattern that matches nothing.
    ///   - candidates: Lists the names that patterns can match; not called without a pattern.
    func select(
        _ names: [String], noun: String, missing: ErrorCode,
        among candidates: () async throws -> [String]
    ) async throws -> [String] {
        let all = pattern.isEmpty ? [] : try await candidates()
        let matches = try pattern.flatMap {
            try $0.matches(among: all, noun: noun, missing: missing)
        }
        // Two spellings of a name are equal as strings, but name different things.
        var seen: Set<[UInt8]> = []
        return (names + matches).filter { seen.insert(Array($0.utf8)).inserted }
    }
}
