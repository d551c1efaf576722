// SPDX-License-Identifier: Apache-2.0

public import Records

/// A behaviour that a correct log never shows, with the operations that prove it.
public struct Anomaly: Hashable, Sendable {
    public enum Kind: String, CaseIterable, Comparable, Sendable {
        /// An acknowledged append is missing from its offset in the final log.
        case lostWrite = "lost write"
        /// An append is in the log twice.
        case duplicate
        /// Two reads, or a read and an acknowledgement, disagree on the value at an offset.
        case inconsistentOffset = "inconsistent offset"
        /// Two appends were acknowledged at the same offset.
        case offsetReused = "offset reused"
        /// An append has a lower offset than a record that existed when it began.
        case reordered
        /// A later record was acknowledged in an earlier term.
        case termFell = "term fell"
        /// A read returned a value that was never appended, or not before the read ended.
        case phantomRead = "phantom read"
        /// A read returned a value whose append had definitely failed.
        case abortedRead = "aborted read"
        /// A linearizable end read returned a lower end than was known before it began.
        case staleRead = "stale read"
        /// A consumer received an offset twice or out of order.
        case nonMonotonicPoll = "non-monotonic poll"
        /// A consumer skipped an offset.
        case pollSkip = "poll skip"
        /// An acknowledged record was never read, although a consumer should have read all records.
        case unseen
        /// A read returned a record or an end that the final log does not have.
        case dirtyRead = "dirty read"
        /// Only part of an append is in the log, or an end read pointed into the middle of one.
        case tornAppend = "torn append"
        /// A producer's appends are not in sequence order, or a sequence number occurs twice.
        case sequenceBroken = "sequence broken"
        /// An append is missing between others of the same producer.
        case sequenceGap = "sequence gap"

        public static func < (left: Kind, right: Kind) -> Bool { left.rawValue < right.rawValue }
    }

    public var kind: Kind
    /// The operations that prove the anomaly, the suspicious one last.
    ///
    /// A single operation contradicts the final log, or the absence of an append.
    public var operations: [OperationID]
    /// The affected offset, if any.
    public var offset: Offset?
    /// The affected value, if any.
    public var value: UInt64?

    public init(
        _ kind: Kind, _ operations: [OperationID], offset: Offset? = nil, value: UInt64? = nil
    ) {
        self.kind = kind
        self.operations = operations
        self.offset = offset
        self.value = value
    }
}

extension Anomaly: CustomStringConvertible {
    public var description: String {
        var text = kind.rawValue
        if let offset { text += " at offset \(offset)" }
        if let value { text += " of value \(value)" }
        if operations.isEmpty { return text + " in the final log" }
        return text + ": operations " + operations.map(\.description).joined(separator: ", ")
    }
}

extension History {
    /// Describes an anomaly and all its operations, on several lines.
    public func explain(_ anomaly: Anomaly) -> String {
        ([anomaly.description] + anomaly.operations.map { "  \($0) \(describe($0))" })
            .joined(separator: "\n")
    }

    private func describe(_ id: OperationID) -> String {
        let operation = operations[id.rawValue]
        let until = operation.isComplete ? "\(operation.time.upperBound)" : "…"
        let who = "\(operation.time.lowerBound)-\(until) client \(operation.client)"
        switch operation.kind {
        case .append(let values, let sequence, let outcome):
            let producerText =
                sequence.map { " producer \($0.producer)/\($0.epoch)/\($0.first)" } ?? ""
            return "\(who)\(producerText) appends \(values): \(outcome)"
        case .poll(let replica, let from, let isSeek, let range):
            let found = records[range].prefix(20).map { "\($0.offset)=\($0.value)" }
            let more = range.count > 20 ? " and \(range.count - 20) more" : ""
            let how = isSeek ? "seeks and polls" : "polls"
            return "\(who) \(how) replica \(replica) from \(from): "
                + found.joined(separator: " ") + more
        case .endRead(let replica, let isLinearizable, let end):
            let how = isLinearizable ? "linearizable" : "plain"
            return "\(who) reads the \(how) end at replica \(replica): \(end)"
        }
    }
}
