// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Commands
internal import Conventions
internal import Faults

/// Reports invalid command lines, with more help than the parser gives.
enum UsageError {
    /// Creates the report for an error of the parser; `nil` if it asks to print help or the version.
    static func report(_ error: any Error, arguments: [String]) -> ErrorReport? {
        // Errors from a verb's own validation are faults already.
        if let fault = error as? Fault { return ErrorReport(fault) }
        let (path, command, rest) = resolve(arguments)
        let name = path.joined(separator: " ")
        var message = CordwoodCommand.message(for: error)
        guard CordwoodCommand.exitCode(for: error) != .success else {
            guard message == Version.number else { return nil }
            return VersionOption.misuse(after: path, in: Array(rest)).map { ErrorReport($0) }
        }
        if let word = rest.first, !word.hasPrefix("-"), !command.configuration.subcommands.isEmpty {
            var report = unknown(word, after: name, among: names(of: command))
            report.remedy = ForeignCommands.equivalent(of: arguments) ?? report.remedy
            return report
        }
        let equivalents = ForeignOptions.equivalents(
            in: Array(rest), of: path, help: CordwoodCommand.helpMessage(for: command, columns: 80))
        if let line = message.split(separator: "\n").first { message = String(line) }
        // The parser's guess by spelling would contradict a known equivalent.
        if !equivalents.isEmpty, let guess = message.firstRange(of: " Did you mean") {
            message.removeSubrange(guess.lowerBound...)
        }
        if message.hasSuffix(".") { message.removeLast() }
        var report = ErrorReport(
            Fault(.invalidUsage, message.prefix(1).lowercased() + message.dropFirst()))
        report.why = "Usage: \(usage(of: command, path))"
        report.remedy =
            equivalents.isEmpty ? "\(name) --help" : equivalents.joined(separator: "\n")
        return report
    }

    private static func unknown(
        _ word: String, after name: String, among names: [String]
    ) -> ErrorReport {
        var report = ErrorReport(
            Fault(.invalidUsage, "unknown command '\(name) \(word)'"))
        report.why = "The commands of \(name) are: \(names.joined(separator: ", "))."
        let nearest = NearestName.find(word, among: names)
        report.remedy = nearest.map { "\(name) \($0)" } ?? "\(name) --help"
        return report
    }

    /// Finds the command that the first words name; also returns the remaining arguments.
    static func resolve(
        _ arguments: [String]
    ) -> (path: [String], command: any ParsableCommand.Type, rest: ArraySlice<String>) {
        var path = ["cordwood"]
        var command: any ParsableCommand.Type = CordwoodCommand.self
        var rest = arguments[...]
        while let word = rest.first,
            let next = command.configuration.subcommands.first(where: { $0.name == word })
        {
            path.append(word)
            command = next
            rest = rest.dropFirst()
        }
        return (path, command, rest)
    }

    private static func names(of command: any ParsableCommand.Type) -> [String] {
        command.configuration.subcommands
            .filter { $0.configuration.shouldDisplay }.map { $0.name }
    }

    private static func usage(of command: any ParsableCommand.Type, _ path: [String]) -> String {
        if let usage = command.configuration.usage { return usage }
        return path.joined(separator: " ")
            + (command.configuration.subcommands.isEmpty ? " [options]" : " COMMAND")
    }
}

extension ParsableCommand {
    static var name: String { configuration.commandName ?? "" }
}
