// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Faults
internal import Records

/// A linearizable read of the metadata log: brings a server up to date with its controller.
///
/// Writes nothing, so it works on a full disk.
struct ControllerRead {
    let broker: Broker

    private static let timeout = Duration.seconds(5)

    /// Returns once this server has applied every change that was acknowledged before the call.
    func catchUp() async throws(Fault) {
        let answer: [UInt8]
        do throws(Fault) {
            answer = try await broker.callController(.committed, timeout: Self.timeout)
        } catch  where error.code == .invalidArgument {
            // The controller runs an earlier release. A change without effect is ordered as well.
            return try await broker.runChange { [broker] () throws(Fault) in
                try broker.change(.producerIDsReserved(upTo: 0))
            }
        }
        try await follow(to: answer)
    }

    /// Returns once this server has applied the changes before an offset that the controller has sent.
    func follow(to answer: [UInt8]) async throws(Fault) {
        guard answer.count == MemoryLayout<Int64>.size else {
            throw Fault(.unexpectedAnswer, "the controller sent an offset of \(answer.count) bytes")
        }
        let end = Offset(answer.withUnsafeBytes { $0.bigEndian(at: 0) })
        try await broker.followChanges(before: end, atMost: Self.timeout)
        // Following stops before an unreadable event, and reports it only the next time.
        try await broker.control.run { [broker] () throws(Fault) in
            guard broker.metadata.log.next >= end else {
                throw Fault(.internalError, "an event of the metadata log cannot be applied")
            }
        }
    }

    /// As the controller, confirms its leadership and returns the offset after all committed changes.
    func answer() async throws(Fault) -> [UInt8] {
        let log = broker.metadata.log.partition
        try await log.beginConfirmation().wait()
        var answer: [UInt8] = []
        answer.appendBigEndian(log.highWatermark.rawValue)
        return answer
    }
}
