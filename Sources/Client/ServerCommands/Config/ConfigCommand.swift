// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands
internal import Faults

/// `cordwood config`.
struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Check, show and explain a server's settings.",
        discussion: examples(
            "cordwood config check --config cordwood.yaml",
            "cordwood config example > cordwood.yaml"),
        subcommands: [
            ConfigCheckCommand.self, ConfigShowCommand.self, ConfigExampleCommand.self,
            ConfigReferenceCommand.self,
        ])
}

/// `cordwood config check`.
struct ConfigCheckCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Validate a server's settings without starting it.",
        discussion: examples(
            "cordwood config check --config cordwood.yaml",
            "cordwood config check --set disk.low=2GiB -o json",
            """
            Checks the file, the CORDWOOD_* variables and --set, then the addresses, certificates, \
            key files, token issuers and access policy that they refer to. Changes nothing, and is \
            safe while the server is running. Run it on the server's machine, as the server's user.
            """))

    @OptionGroup var file: FileOptions
    @OptionGroup var options: SettingOptions
    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let path = file.path(in: session)
        let loader = SettingsLoader(
            flags: options.flags, environment: session.environment, file: path
        ).owningProcess()
        var (faults, warnings) = (loader.check(), loader.warnings())
        if faults.isEmpty {
            let start = try await StartCheck(loader.load().settings)
            faults = start.faults
            warnings += start.warnings
        }
        do throws(Fault) {
            try NodeProcess.takeDescriptors()
        } catch {
            faults.append(error)
        }
        for warning in warnings {
            session.console.say("warning: \(Listing.printable(warning))")
        }
        switch output.format {
        case .table:
            for fault in faults {
                session.console.write(
                    ErrorReport(fault).text(isColoured: session.console.isColoured))
            }
            if faults.isEmpty { session.console.say("\(path ?? "the settings"): valid") }
        case .json, .jsonl:
            let rows = faults.map { fault -> [Listing.Field] in
                [
                    .text("code", fault.code.text), .text("message", fault.message),
                    .text("hint", fault.advice ?? ""),
                ]
            }
            try await session.output.write(Listing(rows).text(as: output.format))
        }
        if !faults.isEmpty { throw Outcome(status: .failed) }
    }
}

/// `cordwood config show`.
struct ConfigShowCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the value and source of each setting.",
        discussion: examples(
            "cordwood config show --config cordwood.yaml",
            "cordwood config show --changed -o json"))

    @Flag(help: "Show only non-default settings.")
    var changed = false

    @Flag(help: "Show the settings of `cordwood dev`.")
    var dev = false

    @OptionGroup var file: FileOptions
    @OptionGroup var options: SettingOptions
    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let loaded = try SettingsLoader(
            flags: options.flags, environment: session.environment,
            file: dev ? nil : file.path(in: session),
            defaults: dev ? .development : Settings()
        ).owningProcess().load()
        let rows = loaded.entries
            .filter { !changed || $0.source != .defaults }
            .map { entry -> [Listing.Field] in
                [
                    .text("key", entry.key), .text("value", entry.value),
                    .text("source", "\(entry.source)"),
                ]
            }
        try await session.output.write(Listing(rows).text(as: output.format))
    }
}

/// `cordwood config example`.
struct ConfigExampleCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "example",
        abstract: "Print a file with every setting, its meaning, range and default.",
        discussion: examples(
            "cordwood config example > cordwood.yaml", "cordwood config example | less"))

    func perform(in session: Session) async throws {
        try await session.output.write(SettingsReference.exampleYAML())
    }
}

/// `cordwood config reference`.
struct ConfigReferenceCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "reference", abstract: "Print the settings reference.",
        discussion: examples(
            "cordwood config reference > settings.md", "cordwood config reference | less"))

    func perform(in session: Session) async throws {
        try await session.output.write(SettingsReference.markdown())
    }
}
