// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser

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
            Data goes to the standard output and nothing else does. Exit status: 0 success, \
            1 failed, 2 wrong usage, 3 not found, 4 denied, 5 timeout, 6 unavailable.
            """),
        version: Version.number,
        subcommands: [
            DevCommand.self, ServeCommand.self, ProduceCommand.self, ConsumeCommand.self,
            TopicCommand.self, GroupCommand.self, TransactionCommand.self, ClusterCommand.self,
            MembersCommand.self, ReadyCommand.self,
            ClientsCommand.self, TopCommand.self, TraceCommand.self,
            AclCommand.self, UserCommand.self, QuotaCommand.self,
            ConfigCommand.self, CertCommand.self, BenchCommand.self, DebugCommand.self,
            ErrorsCommand.self, CompletionCommand.self, VersionCommand.self, ReferenceCommand.self,
        ])
}
