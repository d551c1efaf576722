// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Commands

/// The root command.
struct CordwoodCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cordwood",
        abstract: "A distributed commit log.",
        usage: "cordwood COMMAND [options]",
        discussion: examples(
            "cordwood dev",
            #"echo '{"id":1}' | cordwood produce orders -k u42"#,
            """
            Only data is written to standard output. Exit status: 0 success, 1 failure, 2 usage \
            error, 3 not found, 4 access denied, 5 timeout, 6 unavailable.
            """),
        version: Version.number,
        subcommands: [
            DevCommand.self, ServeCommand.self, ProduceCommand.self, ConsumeCommand.self,
            TopicCommand.self, GroupCommand.self, TransactionCommand.self, SchemaCommand.self,
            ApplyCommand.self, ExportCommand.self, ClusterCommand.self, RemoteCommand.self,
            MirrorCommand.self,
            MembersCommand.self, ReadyCommand.self,
            ClientsCommand.self, TopCommand.self, TraceCommand.self,
            AclCommand.self, UserCommand.self, QuotaCommand.self, LoginCommand.self,
            LogoutCommand.self,
            ContextCommand.self, ConfigCommand.self, CertCommand.self, BenchCommand.self,
            DebugCommand.self,
            ErrorsCommand.self, CompletionCommand.self, VersionCommand.self, ReferenceCommand.self,
        ])
}
