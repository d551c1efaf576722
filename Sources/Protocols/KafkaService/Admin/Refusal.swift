// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import KafkaProtocol

/// The failure of one row of a request: Kafka's error code and a message.
struct Refusal: Error, Equatable {
    var code: KafkaErrorCode
    var message: String
    /// The error code for the server's log.
    var fault = ErrorCode.invalidArgument

    /// The limit for a message, in characters, since messages may quote long input.
    private static let messageMax = 1000

    init(_ code: KafkaErrorCode, _ message: String) {
        self.code = code
        let characters = message.unicodeScalars
        self.message =
            characters.count <= Self.messageMax
            ? message : String(String.UnicodeScalarView(characters.prefix(Self.messageMax))) + "…"
    }

    /// Converts a fault to Kafka's error code and a message with the hint.
    init(_ fault: Fault) {
        self.init(
            KafkaErrorCode(fault),
            fault.hint.map { "\(fault.message); \($0)" } ?? fault.message)
        self.fault = fault.code
    }

    /// Runs `body`, and converts its fault to a refusal.
    static func of<Value>(
        _ body: () async throws(Fault) -> Value
    ) async throws(Refusal) -> Value {
        do throws(Fault) { return try await body() } catch { throw Refusal(error) }
    }

    /// Runs a change that names servers for replicas, and converts its fault to a refusal.
    static func ofAssignment<Value>(
        _ body: () async throws(Fault) -> Value
    ) async throws(Refusal) -> Value {
        do throws(Fault) {
            return try await body()
        } catch {
            var refusal = Refusal(error)
            if error.code == .invalidArgument || error.code == .memberNotFound {
                refusal.code = .invalidReplicaAssignment
            }
            throw refusal
        }
    }

    /// The refusal of a row whose name appears more than once in the request.
    static func twice(_ what: String, _ name: String) -> Refusal {
        Refusal(.invalidRequest, "the \(what) \(name) appears in this request more than once")
    }
}

extension [Int32] {
    /// Converts the brokers of a replica assignment to the numbers of servers.
    func servers() throws(Refusal) -> [UInt32] {
        let servers = compactMap { UInt32(exactly: $0) }
        guard !isEmpty, servers.count == count else {
            throw Refusal(.invalidReplicaAssignment, "invalid broker ids \(self)")
        }
        return servers
    }
}

extension Sequence where Element: Hashable {
    /// The elements that appear more than once.
    var repeated: Set<Element> {
        var seen: Set<Element> = []
        return Set(filter { !seen.insert($0).inserted })
    }
}

/// A request's deadline: rows that have not begun by then are refused.
struct RequestDeadline {
    private let end: ContinuousClock.Instant?

    /// - Parameter milliseconds: The request's timeout field. With 0 or less there is no deadline,
    ///   since each row is complete before the response is sent.
    init(milliseconds: Int32, from now: ContinuousClock.Instant = .now) {
        end = milliseconds > 0 ? now + .milliseconds(milliseconds) : nil
    }

    /// Throws after the deadline.
    func check(at now: ContinuousClock.Instant = .now) throws(Refusal) {
        guard let end, now >= end else { return }
        throw Refusal(.requestTimedOut, "the request timed out before this entry was processed")
    }
}
