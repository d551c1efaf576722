// SPDX-License-Identifier: Apache-2.0

internal import Completions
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
    private static let attemptsMax = 10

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
    private let topics: TopicAdmin
    private let queries: PartitionQueries
    private let logger: Logger

    init(_ topics: TopicAdmin, _ queries: PartitionQueries, logger: Logger) {
        self.topics = topics
        self.queries = queries
        self.logger = logger
        queries.peers.register(AuditCall.self) { call throws(Fault) in
            var builder = BatchBuilder()
            let now = queries.replicas.disk.clock.now
            for line in call.bytes.split(separator: 0x0a) {
                builder.append(key: nil, value: Array(line), timestamp: now)
            }
            guard !builder.isEmpty else { return NoContent() }
            _ = try await queries.catalog.partition(Self.name, 0).append(builder.finish())
            return NoContent()
        }
    }

    /// Adds a line without waiting.
    func add(_ line: [UInt8]) {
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
        if begins { Task { await write() } }
    }

    /// Writes lines until none is left, or the broker closes.
    private func write() async {
        var failureCount = 0
        while true {
            let lines = state.withLock { state in
                let lines = queries.catalog.isClosed ? [] : state.batch
                state.isWriting = !lines.isEmpty
                return Array(lines)
            }
            guard !lines.isEmpty else { return }
            do throws(Fault) {
                try await append(lines)
                state.withLock { state in
                    state.lines.removeFirst(lines.count)
                    state.size -= lines.reduce(0) { $0 + $1.count }
                }
                failureCount = 0
            } catch {
                failureCount += 1
                if failureCount == Self.attemptsMax {
                    logger.warning(
                        "cannot write to the audit topic; retrying",
                        metadata: ["error": "\(error)"])
                }
                // The topic may have no leader for a while. Nothing cancels the task.
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// Appends lines to the topic, at whichever server leads it.
    private func append(_ lines: [[UInt8]]) async throws(Fault) {
        if queries.catalog[Self.name] == nil {
            do throws(Fault) {
                _ = try await topics.createTopic(
                    Self.name, partitionCount: 1, settings: Self.settings, isInternal: true)
            } catch  where error.code == .topicExists {
                // Another server was faster.
            }
        }
        let leader = try queries.leader(of: queries.catalog.partition(Self.name, 0))
        // JSON has no newlines.
        _ = try await queries.peers.call(
            leader, AuditCall(bytes: Array(lines.joined(separator: [0x0a]))))
    }
}
