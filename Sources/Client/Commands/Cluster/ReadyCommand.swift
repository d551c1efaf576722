// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import ClusterCore
internal import CordwoodClient

/// `cordwood ready`.
package struct ReadyCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "ready", abstract: "Check whether the local server is ready.",
        discussion: examples(
            "cordwood ready", "cordwood ready --exclude full",
            """
            Exits with status 0 if the server is ready (when /readyz returns 200). Otherwise \
            prints the reasons and exits with status 6. Use --server to check another server; the \
            addresses in CORDWOOD_SERVER and client.yaml are ignored.
            """))

    @Option(
        help: ArgumentHelp(
            "A state to treat as ready: \(Readiness.Obstacle.words); may be repeated.",
            valueName: "state"), transform: ReadyCommand.obstacle)
    var exclude: [Readiness.Obstacle] = []

    @OptionGroup var connection: ClientOptions

    package init() {}

    package func perform(in session: Session) async throws {
        var local = connection
        local.server = connection.server ?? ClientOptions.localServer(in: session)
        let words = try await local.withClient(in: session) { try await $0.readinessObstacles() }
        let lines = words.compactMap { word -> String? in
            // A later release may have more states.
            guard let obstacle = Readiness.Obstacle(rawValue: word) else {
                return "\(Listing.printable(word))\n"
            }
            return exclude.contains(obstacle) ? nil : "\(word): \(obstacle.reason)\n"
        }
        let text: String = lines.isEmpty ? "ok\n" : lines.joined()
        try await session.output.write(text)
        if !lines.isEmpty { throw Outcome(status: .unavailable) }
    }

    private static func obstacle(_ word: String) throws -> Readiness.Obstacle {
        guard let obstacle = Readiness.Obstacle(rawValue: word) else {
            throw ValidationError("valid states: \(Readiness.Obstacle.words)")
        }
        return obstacle
    }
}
