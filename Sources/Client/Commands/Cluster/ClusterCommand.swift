// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser

/// `cordwood cluster`.
package struct ClusterCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Check cluster health and manage servers.",
        discussion: examples(
            "cordwood cluster status",
            "cordwood cluster servers",
            "These commands can be sent to any server in the cluster."),
        subcommands: [
            ClusterStatusCommand.self, ClusterServersCommand.self, ClusterMaintenanceCommand.self,
            ClusterDrainCommand.self, ClusterRemoveCommand.self, ClusterMoveCommand.self,
            ClusterBalanceCommand.self,
            ClusterRecoverCommand.self, ClusterRestoreCommand.self,
        ])

    package init() {}
}
