// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Faults

/// `cordwood context`.
package struct ContextCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "context", abstract: "Choose among the clusters in client.yaml.",
        discussion: examples(
            "cordwood context list", "cordwood context use production",
            """
            In ~/.config/cordwood/client.yaml, each entry below `contexts` has its own server, tls \
            and auth. The keys at the top level are the context `default`.
            """),
        subcommands: [ContextListCommand.self, ContextUseCommand.self])

    package init() {}
}

/// `cordwood context list`.
struct ContextListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the contexts.",
        discussion: examples("cordwood context list", "cordwood context list -o json"))

    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let names = [ClientFile.defaultContext] + (try ClientFile.find(in: session)?.contexts ?? [])
        let current = CurrentContext.name(in: session)
        let rows = try names.map { name -> [Listing.Field] in
            let file = try ClientFile.find(in: session, context: name)
            return [
                .text("name", name), .flag("current", name == current),
                .text("server", file?.servers?.joined(separator: ",")),
                .text("user", file?.login.user),
            ]
        }
        try await session.output.write(Listing(rows).text(as: output.format))
    }
}

/// `cordwood context use`.
struct ContextUseCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "use", abstract: "Make a context the current one.",
        discussion: examples("cordwood context use production", "cordwood context use default"))

    @Argument(help: "The context.")
    var name: String

    func perform(in session: Session) async throws {
        _ = try ClientFile.find(in: session, context: name)
        try await CurrentContext.store(name, in: session)
        session.console.say("the current context is \(name)")
        for variable in ["CORDWOOD_CONTEXT", "CORDWOOD_SERVER"]
        where session.variable(variable) != nil {
            session.console.say("note: \(variable) is set, and takes precedence")
        }
    }
}
