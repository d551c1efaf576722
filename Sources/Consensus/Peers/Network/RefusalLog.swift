// SPDX-License-Identifier: Apache-2.0

internal import Logging
internal import Repeats

/// Logs why servers cannot connect: once for each reason, not once for each attempt.
final class RefusalLog: Sendable {
    private struct Line: Hashable {
        var server: String
        var reason: String
    }

    private static let reasonSizeMax = 500

    private let logger: Logger
    private let lines = RepeatFilter<Line>(pause: .seconds(600), linesMax: 100)

    init(_ logger: Logger) { self.logger = logger }

    /// Logs a refusal or failure, unless it is known.
    ///
    /// - Parameter server: The other server, by which ``forget(_:)`` finds the line.
    func note(
        _ message: Logger.Message, server: String, reason: String, level: Logger.Level = .warning
    ) {
        // The reason may be the other server's text.
        let reason = String(decoding: reason.utf8.prefix(Self.reasonSizeMax), as: UTF8.self)
        guard lines.repeats(of: Line(server: server, reason: reason)) != nil else { return }
        logger.log(level: level, message, metadata: ["peer": "\(server)", "reason": "\(reason)"])
    }

    /// Forgets the lines about a server that has connected, so that a later refusal is logged.
    func forget(_ server: String) {
        lines.forget { $0.server == server }
    }
}
