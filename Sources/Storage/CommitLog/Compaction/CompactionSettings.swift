// SPDX-License-Identifier: Apache-2.0

/// The settings of a compacted log, with times in milliseconds.
package struct CompactionSettings: Sendable, Equatable {
    /// The share of the cleanable bytes that has to be dirty before a pass begins.
    package var dirtyRatioMin = 0.5
    /// The age below which records are not cleaned.
    package var lagMin: Int64 = 0
    /// The age of a dirty segment that forces a pass.
    package var lagMax = Int64.max
    /// How long a tombstone stays after every replica has cleaned past it.
    package var tombstoneRetention: Int64 = 86_400_000

    /// The default settings.
    package init() {}
}
