// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Logging
internal import Records
internal import Synchronization

/// The topic of the audit, which a task writes while the requests go on.
///
/// It is created with its first line. Lines wait here while the topic cannot be written.
final class AuditTopic: Sendable {
    static let name = "__cordwood_audit"
    /// 1 GiB, then the oldest segments go.
    static let settings = [
        "retention.bytes": "\(1 << 30)", "retention.ms": "-1", "segment.bytes": "\(64 << 20)",
    ]

    /// The most lines that wait; later ones are in the server's log alone.
    private static let waitingMax = 2 * AuditChange.itemsMax
    /// The most bytes that wait.
    private static let waitingSizeMax = 32 << 20
    /// The most bytes of the lines in a batch, which then stays below 1 MiB.
    private static let batchSizeMax = 256 << 10
    /// Attempts before the log says that the topic cannot be written.
    private static let patience = 10

    private struct State {
        var lines: [[UInt8]] = []
        /// The bytes of all lines.
        var size = 0
        var isWriting = false

        /// The lines of the next batch.
        var batch: ArraySlice<[UInt8]> {
            var size = 0
            return lines.prefix { line in
                defer { size += line.count }
                return size < AuditTopic.batchSizeMax
            }
        }
    }

    private let state = Mutex(State())

    /// Adds a line without waiting.
    func add(_ line: [UInt8], at broker: Broker) {
        let begins = state.withLock { state in
            guard state.lines.count < Self.waitingMax, state.size < Self.waitingSizeMax else {
                return false
            }
            state.lines.append(line)
            state.size += line.count
            defer { state.isWriting = true }
            return !state.isWriting
        }
        // Unstructured: the request that has caused the line does not wait for it.
        if begins { Task { await write(to: broker) } }
    }

    /// Writes lines until none is left, or the broker closes.
    private func write(to broker: Broker) async {
        var failureCount = 0
        while true {
            let lines = state.withLock { state in
                let lines = broker.isClosed ? [] : state.batch
                state.isWriting = !lines.isEmpty
                return Array(lines)
            }
            guard !lines.isEmpty else { return }
            do throws(Fault) {
                try await broker.appendToAudit(lines)
                state.withLock { state in
                    state.lines.removeFirst(lines.count)
                    state.size -= lines.reduce(0) { $0 + $1.count }
                }
                failureCount = 0
            } catch {
                failureCount += 1
                if failureCount == Self.patience {
                    broker.logger.warning(
                        "the topic of the audit cannot be written; trying again",
                        metadata: ["error": "\(error)"])
                }
                // The topic may have no leader for a while. Nothing cancels the task.
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }
}

extension Broker {
    /// Appends lines to the topic of the audit, at whichever server leads it.
    fileprivate func appendToAudit(_ lines: [[UInt8]]) async throws(Fault) {
        if !hasPartition(AuditTopic.name, 0) {
            do throws(Fault) {
                _ = try await createTopic(
                    AuditTopic.name, partitionCount: 1, settings: AuditTopic.settings,
                    isInternal: true)
            } catch  where error.code == .topicExists {
                // Another server was faster.
            }
        }
        let partition = try self.partition(AuditTopic.name, 0)
        guard let leader = try otherLeader(of: partition) else {
            return try await appendAudit(of: lines)
        }
        // JSON has no newlines.
        _ = try await ask(leader, .audit, Array(lines.joined(separator: [0x0a])))
    }

    /// Appends lines to the topic of the audit as its leader.
    func appendAudit(of lines: [[UInt8]]) async throws(Fault) {
        var builder = BatchBuilder()
        for line in lines { builder.append(key: nil, value: line, timestamp: threads.clock.now) }
        _ = try await partition(AuditTopic.name, 0).append(builder.finish())
    }
}
