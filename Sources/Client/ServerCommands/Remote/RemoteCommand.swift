// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Commands

/// `cordwood remote`.
struct RemoteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remote", abstract: "Check object storage and manage restore points.",
        discussion: examples(
            "cordwood remote check --config cordwood.yaml", "cordwood remote status",
            "To restore a cluster from its bucket, see `cordwood cluster restore`."),
        subcommands: [RemoteCheckCommand.self] + RemoteVerbs.all)
}
