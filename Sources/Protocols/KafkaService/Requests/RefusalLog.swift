// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import Logging
internal import Repeats

/// Logs refused requests and batches, with a limit on the rate.
///
/// Clients repeat refused requests, which would flood the log. The same refusal is logged once a
/// minute, with the number of repeats, and all refusals together at most ``linesMax`` times a
/// minute.
final class RefusalLog: Sendable {
    /// The client that sent a request.
    struct Client: Hashable {
        /// The client id, truncated to 100 bytes.
        var id: String
        var host: String
        var principal: String

        init(id: String?, _ caller: Caller) {
            self.id = String(decoding: (id ?? "").utf8.prefix(100), as: UTF8.self)
            host = caller.host
            principal = caller.principal.name
        }
    }

    private struct Key: Hashable {
        var client: Client
        var code: ErrorCode
        var location: String
    }

    /// The limit for log lines per minute.
    static let linesMax = 100

    private let logger: Logger
    private let refusals = RepeatFilter<Key>(pause: .seconds(60), linesMax: linesMax)

    init(_ logger: Logger) { self.logger = logger }

    /// Logs a refusal, or counts it as a repeat.
    ///
    /// - Parameter place: The object of the request, such as a topic.
    func note(
        _ fault: Fault, of location: String, by client: Client,
        at now: ContinuousClock.Instant = .now
    ) {
        // The server is stopping or the request was abandoned, so nothing was wrong with it. The
        // request's scope logs what the access rules refuse.
        if [.shuttingDown, .notLeader, .cancelled, .accessDenied].contains(fault.code) { return }
        let location = String(decoding: location.utf8.prefix(250), as: UTF8.self)
        let key = Key(client: client, code: fault.code, location: location)
        guard let repeats = refusals.repeats(of: key, at: now) else { return }
        var metadata: Logger.Metadata = [
            "client": "\(client.host)", "principal": "\(client.principal)",
            "client_id": "\(client.id)", "of": "\(location)",
            "err_code": "\(fault.code.text)", "reason": "\(Refusal(fault).message)",
        ]
        if repeats > 0 { metadata["repeats"] = "\(repeats)" }
        logger.notice("Kafka request rejected", metadata: metadata)
    }
}
