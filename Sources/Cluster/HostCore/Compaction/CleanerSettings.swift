// SPDX-License-Identifier: Apache-2.0

package import CommitLog

/// The settings of a server's log compaction.
package struct CleanerSettings: Sendable, Equatable {
    /// The limits on the resources that a compaction pass uses.
    package var limits = CleaningLimits()
    /// The limit of bytes read and written per second; `nil` for no limit.
    package var bytesPerSecond: Int? = 64 << 20
    /// Milliseconds between two scans for logs that need compaction.
    package var interval: Int64 = 15_000

    /// The default settings.
    package init() {}
}
