// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes

/// `cordwood version`.
package struct VersionCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "version", abstract: "Print the version, the commit and the feature level.",
        discussion: examples(
            "cordwood version", "cordwood version --json",
            """
            The feature level is the highest that this program supports; `cordwood cluster status` \
            shows the level of a cluster. The commit ends in -dirty if the sources had uncommitted \
            changes. It is unknown unless scripts/package or scripts/build made the program in a \
            git checkout. `cordwood --version` prints only the version number.
            """))

    @Flag(help: "Print JSON, including the supported protocols.")
    var json = false

    package init() {}

    package func perform(in session: Session) async throws {
        let commit = Version.commit
        let text = json ? Self.object(commit: commit).text : Self.line(commit: commit)
        try await session.output.write(text + "\n")
    }

    /// The output for people: one line, whose second word scripts read as the version number.
    static func line(commit: String?) -> String {
        """
        cordwood \(Version.number) (commit \(commit ?? "unknown"), \
        feature level \(Version.featureLevel))
        """
    }

    /// The output for programs.
    static func object(commit: String?) -> JSON {
        .object([
            .init("version", .string(Version.number)),
            .init("protocols", .array(Version.protocols.map(JSON.string))),
            .init("commit", commit.map(JSON.string) ?? .null),
            .init("feature_level", .number(Int64(Version.featureLevel))),
        ])
    }
}
