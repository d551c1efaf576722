// SPDX-License-Identifier: Apache-2.0

package import CommitLog

/// The settings of a server's compaction.
package struct CleanerSettings: Sendable, Equatable {
    /// The resources of a pass.
    package var limits = CleaningLimits()
    /// The bytes a second that are read and written; `nil` for no limit.
    package var bytesPerSecond: Int? = 64 << 20
    /// Milliseconds between two looks at the compacted logs.
    package var interval: Int64 = 15_000

    /// The default settings.
    package init() {}
}
