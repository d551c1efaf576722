// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import CordwoodClient

/// `cordwood export`.
package struct ExportCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Print the cluster's state as a file for cordwood apply.",
        usage: "cordwood export [--only SECTION] [options]",
        discussion: examples(
            "cordwood export > cluster.yaml", "cordwood export --only topics --only schemas",
            """
            The file has the topics, settings, schemas, access rules and quotas that the caller may \
            describe. It has no records, offsets, users or mirrors; cordwood consume exports records.
            """))

    @OptionGroup var sections: SectionOptions
    @OptionGroup var connection: ClientOptions

    package init() {}

    package func perform(in session: Session) async throws {
        let cluster = try await connection.withClient(in: session) { client in
            try await ClusterReader(
                client: client, console: session.console, sections: sections.chosen
            )
            .read()
        }
        let file = ClusterFile(exporting: cluster).keeping(sections.chosen)
        try await session.output.write(try file.yaml())
        let mirrored = cluster.topics.values.count { $0.mirror != nil }
        guard mirrored > 0 else { return }
        session.console.say("left out \(HumanText.noun(mirrored, "topic")) that mirrors copy")
    }
}
