// SPDX-License-Identifier: Apache-2.0

package import Records

/// Decides when a schema that a topic does not know is refused for good.
///
///     first miss ──▶ undecided ──catch-up──▶ foreign, until a second after its first use ──▶ forgotten
///
/// Only a catch-up that began after the miss counts: the producer registered before it sent.
package struct SchemaDoubts: Sendable {
    package struct Key: Sendable, Hashable {
        private let topic: String
        private let side: SchemaTag.Side
        private let tag: SchemaTag

        package init(_ topic: String, _ side: SchemaTag.Side, _ tag: SchemaTag) {
            self.topic = topic
            self.side = side
            self.tag = tag
        }
    }

    private enum Stage: Equatable {
        case waiting, checking
        case confirmed(until: Int64)
    }

    private static let countMax = 10_000
    /// Milliseconds for which a confirmation waits for the retry, and then serves other batches.
    private static let (retryTime, useTime): (Int64, Int64) = (60_000, 1000)

    private var stages: [Key: Stage] = [:]
    private var isChecking = false

    package init() {}

    /// Judges a schema that is not registered for the topic in this server's state.
    package mutating func judge(_ key: Key, at now: Int64) -> SchemaRule.Verdict {
        switch stages[key] {
        case .confirmed(let end) where now < end:
            stages[key] = .confirmed(until: min(end, now + Self.useTime))
            return .foreign
        case .waiting, .checking: return .undecided
        case .confirmed, nil:
            if stages.count >= Self.countMax { stages = [:] }
            stages[key] = .waiting
            return .undecided
        }
    }

    /// Returns whether the caller has to catch up now, and then to call ``endCheck(succeeded:at:)``.
    package mutating func beginCheck() -> Bool {
        guard !isChecking, stages.values.contains(.waiting) else { return false }
        stages = stages.mapValues { $0 == .waiting ? .checking : $0 }
        isChecking = true
        return true
    }

    package mutating func endCheck(succeeded: Bool, at now: Int64) {
        let next = succeeded ? Stage.confirmed(until: now + Self.retryTime) : nil
        stages = stages.compactMapValues { $0 == .checking ? next : $0 }
        isChecking = false
    }
}
