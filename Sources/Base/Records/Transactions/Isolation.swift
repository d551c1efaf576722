// SPDX-License-Identifier: Apache-2.0

/// The records of transactions that a reader sees.
public enum Isolation: Sendable, Equatable {
    /// Only committed transactions; reads end at the last stable offset.
    case committed
    /// Open and aborted transactions too; reads end at the high watermark.
    case uncommitted
}
