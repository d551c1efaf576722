// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands

/// `cordwood serve`: runs a server for production.
struct ServeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "serve", abstract: "Run a server.",
        usage: "cordwood serve [--config FILE] [options]",
        discussion: examples(
            "cordwood serve --config /etc/cordwood/cordwood.yaml",
            "cordwood serve --data-dir ./data --listen 127.0.0.1:8400",
            """
            Flags override CORDWOOD_* variables, which override the configuration file and the \
            defaults. `cordwood config example` prints a file with all settings. SIGTERM or Ctrl-C \
            shuts down gracefully; a second signal stops immediately. SIGHUP reloads the settings, \
            and logs which were applied and which require a restart.
            """))

    static var handlesSignals: Bool { true }

    @OptionGroup var file: FileOptions
    @OptionGroup var options: SettingOptions

    @Flag(
        help: """
            Allow connections without TLS, and unencrypted gossip, on non-loopback addresses \
            (insecure_allow_plaintext).
            """)
    var insecureAllowPlaintext = false

    /// The loader for the settings.
    func loader(in session: Session) -> SettingsLoader {
        var flags = options.flags
        if insecureAllowPlaintext { flags["insecure_allow_plaintext"] = "true" }
        return SettingsLoader(
            flags: flags, environment: session.environment, file: file.path(in: session)
        ).owningProcess()
    }

    func perform(in session: Session) async throws {
        let loader = loader(in: session)
        let settings = try loader.load().settings
        // The log reports when the server is ready.
        try await NodeProcess.run(settings, in: session, reloading: loader) { _ in }
    }
}
