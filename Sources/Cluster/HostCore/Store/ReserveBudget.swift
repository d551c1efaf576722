// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
package import Faults
package import Replication

/// Decides which batches may use the space that is left on a full disk.
///
/// ```
/// free bytes   0 ─────────── reserve / 4 ─────────── reserve / 2 ─────────── disk.critical
///                essential     also snapshots          also facts of groups
/// ```
///
/// Elections and deletions of records write no batches, so they may use all space too. The owner makes a
/// new budget whenever it measures the disk; until then each admitted batch counts as written.
package struct ReserveBudget: Sendable {
    /// The fault for ordinary batches.
    package let refusal: Fault
    private let reserveBytes: UInt64
    private var freeBytes: UInt64
    /// Whether a part of a snapshot was refused; the smaller rest of it would only waste space.
    private var hasRefusedSnapshot = false

    /// - Parameter reserveBytes: The setting `disk.reserve`.
    package init(freeBytes: UInt64, reserveBytes: UInt64, refusal: Fault) {
        self.freeBytes = freeBytes
        self.reserveBytes = reserveBytes
        self.refusal = refusal
    }

    /// Counts a batch of `size` bytes as written, or returns the fault that refuses it.
    package mutating func take(_ size: Int, for claim: ReserveClaim) -> Fault? {
        switch claim {
        case .ordinary: return refusal
        case .groupFacts:
            guard fits(size, leaving: reserveBytes / 2) else {
                return Self.refusal(of: "groups", leaving: reserveBytes / 2, share: "half")
            }
        case .groupSnapshot(let remainingSize):
            guard !hasRefusedSnapshot, fits(remainingSize, leaving: reserveBytes / 4) else {
                hasRefusedSnapshot = true
                return Self.refusal(
                    of: "snapshots of groups", leaving: reserveBytes / 4, share: "a quarter")
            }
        case .essential: break
        }
        freeBytes -= min(freeBytes, Self.storedSize(size))
        return nil
    }

    private func fits(_ size: Int, leaving keptBytes: UInt64) -> Bool {
        freeBytes >= keptBytes + Self.storedSize(size)
    }

    private static func storedSize(_ batchSize: Int) -> UInt64 {
        UInt64(FrameHeader.size + batchSize)
    }

    private static func refusal(of writers: String, leaving keptBytes: UInt64, share: String)
        -> Fault
    {
        Fault(
            .diskFull,
            "the disk is full, and \(writers) must leave \(keptBytes) bytes (\(share) of "
                + "disk.reserve) for deletions and elections",
            hint: "Free disk space, or delete records or topics. Consumers without a group can "
                + "still read.")
    }
}
