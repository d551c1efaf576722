// SPDX-License-Identifier: Apache-2.0

public import Logging
internal import Synchronization

/// The output of all loggers of a process.
///
/// Each line goes out in one write, so that lines of several threads, and of several processes on
/// one pipe, do not mix.
public final class LogOutput: Sendable {
    /// The fields that every JSON line repeats.
    public struct Identity: Sendable, Equatable {
        /// The node's name.
        public var nodeID: String
        /// The version of the program.
        public var version: String

        /// An identity with these values.
        public init(nodeID: String, version: String) {
            self.nodeID = nodeID
            self.version = version
        }
    }

    /// The rendering of a line.
    enum Style: Sendable, Equatable {
        case json
        case text(isColoured: Bool)
    }

    private let identity: Identity
    private let style: Style
    private let write: @Sendable (String) -> Void
    private let now: @Sendable () -> Int64
    private let limiter: RepeatLimiter
    private let leastLevel = Mutex(Logger.Level.info)

    /// An output with these parts.
    ///
    /// - Parameters:
    ///   - identity: The fields that every JSON line repeats.
    ///   - style: The rendering of a line.
    ///   - limiter: Suppresses repeated messages.
    ///   - now: Milliseconds since 1970, UTC.
    ///   - write: Takes a whole line with its newline.
    init(
        identity: Identity, style: Style, limiter: RepeatLimiter = RepeatLimiter(),
        now: @escaping @Sendable () -> Int64 = SystemClock.milliseconds,
        write: @escaping @Sendable (String) -> Void
    ) {
        self.identity = identity
        self.style = style
        self.limiter = limiter
        self.now = now
        self.write = write
    }

    /// An output on standard error.
    ///
    /// - Parameters:
    ///   - format: The format of a line.
    ///   - identity: The fields that every JSON line repeats.
    ///   - environment: The variables, of which `NO_COLOR` and `TERM` are used.
    public static func standardError(
        format: LogFormat, identity: Identity, environment: [String: String]
    ) -> LogOutput {
        LogOutput(
            identity: identity,
            style: style(
                format: format, isTerminal: StandardError.isTerminal, environment: environment),
            write: StandardError.write)
    }

    /// The least level of loggers without a level of their own; `info` at first.
    public var level: Logger.Level { leastLevel.withLock { $0 } }

    /// Sets the level of all loggers without a level of their own, including existing ones.
    public func setLevel(_ level: Logger.Level) { leastLevel.withLock { $0 = level } }

    /// Makes the process's loggers write here; to be called once, before the first logger.
    public func bootstrap(level: Logger.Level) {
        setLevel(level)
        LoggingSystem.bootstrap(
            { label, provider in
                self.handler(label: label, level: nil, metadataProvider: provider)
            }, metadataProvider: nil)
    }

    /// A logger that writes here, whatever the process's other loggers do.
    ///
    /// - Parameter level: The logger's own level; `nil` for the output's level.
    public func logger(label: String, level: Logger.Level? = nil) -> Logger {
        Logger(label: label) { label in
            self.handler(label: label, level: level, metadataProvider: nil)
        }
    }

    /// Writes the counts of suppressed messages; to be called at the end of the process.
    public func flush() {
        for summary in limiter.drain() { emit(summary.record, suppressed: summary.count) }
    }

    /// Chooses the style: colours only on terminals whose user did not refuse them (no-color.org).
    static func style(
        format: LogFormat, isTerminal: Bool, environment: [String: String]
    ) -> Style {
        let isColoured =
            isTerminal && (environment["NO_COLOR"] ?? "").isEmpty && environment["TERM"] != "dumb"
        return switch format {
        case .json: .json
        case .text: .text(isColoured: isColoured)
        case .auto: isTerminal ? .text(isColoured: isColoured) : .json
        }
    }

    /// Writes a record, or counts it if its message repeats too often.
    func log(_ record: LogRecord) {
        // The operator has asked for each request.
        if record.fields.contains(where: { $0 == ("category", .string("request")) }) {
            return emit(record, suppressed: 0)
        }
        let verdict = limiter.admit(record, at: record.time)
        for summary in verdict.summaries { emit(summary.record, suppressed: summary.count) }
        if verdict.isAdmitted { emit(record, suppressed: 0) }
    }

    func time() -> Int64 { now() }

    private func handler(
        label: String, level: Logger.Level?, metadataProvider: Logger.MetadataProvider?
    ) -> LineLogHandler {
        LineLogHandler(
            label: label, output: self, logLevel: level, metadataProvider: metadataProvider)
    }

    private func emit(_ record: LogRecord, suppressed: Int) {
        var record = record
        if suppressed > 0 { record.fields.append(("suppressed", .number(suppressed))) }
        switch style {
        case .json: write(JSONLine.render(record, identity: identity))
        case .text(let isColoured): write(TextLine.render(record, isColoured: isColoured))
        }
    }
}
