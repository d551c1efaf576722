// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import Synchronization

/// Standard error, for messages to people.
public final class Console: Sendable {
    /// Whether the output is a terminal, which can show progress.
    let isTerminal: Bool
    /// Whether to use colours.
    package let isColoured: Bool
    private let width: @Sendable () -> Int
    private let lineCount: @Sendable () -> Int
    private let sink: @Sendable (String) -> Void
    private let progress = Mutex(ProgressState())

    private struct ProgressState {
        var isShown = false
        var drawn: ContinuousClock.Instant?
    }

    /// The shortest interval between two updates of the progress.
    private static let progressInterval = Duration.milliseconds(100)

    /// Creates an output that passes text to `sink`.
    public init(
        isTerminal: Bool, isColoured: Bool, width: @escaping @Sendable () -> Int = { 80 },
        lineCount: @escaping @Sendable () -> Int = { 24 },
        sink: @escaping @Sendable (String) -> Void
    ) {
        self.isTerminal = isTerminal
        self.isColoured = isColoured
        self.width = width
        self.lineCount = lineCount
        self.sink = sink
    }

    /// The number of lines of the terminal.
    var height: Int { lineCount() }

    /// The style for highlighted text.
    package var style: Style { Style(isColoured: isColoured) }

    /// Writes lines, without characters that could control the terminal: they may have clients' names.
    package func say(_ text: String) { write(Listing.printable(lines: text) + "\n") }

    /// Writes text, after clearing the progress.
    package func write(_ text: String) {
        endProgress()
        sink(text)
    }

    /// Writes a line on a terminal, and nothing elsewhere.
    func remark(_ line: String) {
        if isTerminal { say(line) }
    }

    /// Shows the progress on a terminal, at most ten times a second.
    package func show(_ line: @autoclosure () -> ProgressLine) {
        guard isTerminal else { return }
        let isDue = progress.withLock { state in
            let now = ContinuousClock.now
            if let drawn = state.drawn, now - drawn < Self.progressInterval { return false }
            state.drawn = now
            state.isShown = true
            return true
        }
        // Clear the rest of the line, since the previous text may have been longer.
        if isDue { sink("\r\(line().text(width: width() - 1))\u{1b}[K") }
    }

    /// Clears the progress.
    package func endProgress() {
        let wasShown = progress.withLock { state in
            defer { state.isShown = false }
            return state.isShown
        }
        if wasShown { sink("\r\u{1b}[K") }
    }

    /// Creates the output for the standard error of the process.
    static func standardError(environment: [String: String]) -> Console {
        let isTerminal = isatty(STDERR_FILENO) == 1 && environment["TERM"] != "dumb"
        let isColoured = isTerminal && (environment["NO_COLOR"] ?? "").isEmpty
        return Console(
            isTerminal: isTerminal, isColoured: isColoured, width: terminalWidth,
            lineCount: terminalHeight
        ) { text in
            // Ignore errors: without standard error there is no way to report them.
            _ = Array(text.utf8).withUnsafeBytes {
                Glibc.write(STDERR_FILENO, $0.baseAddress, $0.count)
            }
        }
    }

    private static func terminalWidth() -> Int {
        guard let size = terminalSize, size.ws_col > 20 else { return 80 }
        return Int(size.ws_col)
    }

    private static func terminalHeight() -> Int { terminalSize.map { Int($0.ws_row) } ?? 24 }

    private static var terminalSize: winsize? {
        var size = winsize()
        return ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_row > 0 ? size : nil
    }
}

/// Formats text for a terminal.
package struct Style {
    var isColoured: Bool

    func red(_ text: String) -> String { wrap(text, "31;1") }
    package func green(_ text: String) -> String { wrap(text, "32") }
    package func bold(_ text: String) -> String { wrap(text, "1") }
    func dim(_ text: String) -> String { wrap(text, "2") }

    private func wrap(_ text: String, _ code: String) -> String {
        isColoured ? "\u{1b}[\(code)m\(text)\u{1b}[0m" : text
    }
}
