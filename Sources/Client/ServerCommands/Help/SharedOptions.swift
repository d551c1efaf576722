// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser

/// A group of options that many commands take, and that the reference page describes once.
struct SharedOptions {
    private let title: String
    /// The group's lines in the help of a command.
    private let lines: String
    /// The group's part of a generated usage line.
    private let usage: String

    private static let heading = "OPTIONS:"
    private static let standardOptions = ["  --version ", "  -h, --help "]

    /// Takes the text from the help of `group`, wrapped at `columns` like that of the commands.
    init(_ title: String, _ group: any ParsableArguments.Type, columns: Int) {
        let help = group.helpMessage(columns: columns).split(separator: "\n")
        self.title = title
        lines = help.drop { $0 != Self.heading }.dropFirst().prefix { !Self.isStandard($0) }
            .joined(separator: "\n")
        usage = String(help.first { $0.hasPrefix("USAGE: ") }?.drop { $0 != "[" } ?? "")
    }

    /// The section that describes the group.
    var markdown: String { "\n### \(title)\n\n```text\n\(lines)\n```\n" }

    /// Replaces the group's options in the help of a command by the group's title.
    func abbreviated(in help: String) -> String {
        guard help.contains(lines) else { return help }
        let name = "[\(title.lowercased())]"
        let short = help.replacing(lines, with: "  \(name)")
        return usage.isEmpty ? short : short.replacing(usage, with: name)
    }

    /// Removes `--help` and `--version` from the help of a command.
    static func removingStandardOptions(from help: String) -> String {
        let kept = help.split(separator: "\n", omittingEmptySubsequences: false)
            .filter { !isStandard($0) }
        var text = (kept.joined(separator: "\n") + "\n").replacing("\(heading)\n\n", with: "")
        while text.hasSuffix("\n") { text.removeLast() }
        return text
    }

    private static func isStandard(_ line: Substring) -> Bool {
        standardOptions.contains { line.hasPrefix($0) }
    }
}
