// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
package import Faults

/// `cordwood top`.
package struct TopCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "top", abstract: "Show live cluster activity.",
        discussion: examples(
            "cordwood top", "cordwood top -n 1 -o json",
            """
            Shows throughput, latency and disk usage of all servers, the busiest topics, and \
            lagging consumer groups, ordered by their oldest unread record. Press Ctrl-C to exit. \
            If the output is not a terminal, prints one report and exits. In JSON, rates are per \
            second and times are in milliseconds.
            """))

    @Option(
        help: ArgumentHelp("Refresh interval, such as 1s or 500ms.", valueName: "duration"),
        transform: DurationText.duration)
    var interval = Duration.seconds(1)

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("The number of reports. (default: unlimited on a terminal, else 1)"))
    var count: Int?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    package init() {}

    package func check() throws(Fault) {
        guard interval >= .milliseconds(100) else {
            throw Fault(.invalidUsage, "--interval must be at least 100ms")
        }
        guard count ?? 1 > 0 else { throw Fault(.invalidUsage, "--count must be at least 1") }
    }

    package func perform(in session: Session) async throws {
        let isLive = session.output.isTerminal && output.format == .table && count != 1
        let screen = isLive ? Screen(session) : nil
        defer { screen?.close() }
        try await connection.withClient(in: session) { client in
            var before = try await client.serverFigures()
            var left = count ?? (isLive ? Int.max : 1)
            while left > 0 {
                // The user sets the time between two readings.
                try await Task.sleep(for: interval)
                let now = try await client.serverFigures()
                let report = TopReport(now, since: before)
                before = now
                left -= 1
                if let screen {
                    let style = session.console.style
                    try await screen.show(report.text(height: screen.height, style))
                } else if output.format == .table {
                    let style = Style(isColoured: false)
                    try await session.output.write(report.text(height: 40, style))
                } else {
                    try await session.output.write(report.json.text + "\n")
                }
            }
        }
    }
}

/// The whole terminal, which shows one text after the other and has its old content back at the end.
private struct Screen {
    private let session: Session

    init(_ session: Session) {
        self.session = session
        // The second screen, without a cursor.
        session.output.writeNow("\u{1b}[?1049h\u{1b}[?25l")
    }

    /// The number of lines.
    var height: Int { session.console.height }

    /// Shows a text in place of the one before.
    func show(_ text: String) async throws {
        // Clear the rest of each line and of the screen instead of all first, which would flicker.
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).prefix(height)
        try await session.output.write(
            "\u{1b}[H" + lines.joined(separator: "\u{1b}[K\n") + "\u{1b}[K\u{1b}[J")
    }

    func close() { session.output.writeNow("\u{1b}[?25h\u{1b}[?1049l") }
}
