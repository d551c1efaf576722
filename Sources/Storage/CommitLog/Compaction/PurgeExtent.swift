// SPDX-License-Identifier: Apache-2.0

package import Records

/// The part of a compacted log that may lack tombstones.
///
/// The owner stores it outside of the log's own files, before the log purges anything in that part.
package struct PurgeExtent: Sendable, Equatable {
    /// The log's horizon.
    package var horizon: Offset
    /// Whether the log's own passes have reached the horizon, so that the file `cleaned` has to say so.
    ///
    /// A new replica has copied that part instead.
    package var isCleaned: Bool

    /// An extent with these values.
    package init(horizon: Offset, isCleaned: Bool) {
        self.horizon = horizon
        self.isCleaned = isCleaned
    }

    /// Whether the log had cleaned further than its files say, which leaves their versions unknown.
    func exceeds(_ cleanOffset: Offset, end: Offset) -> Bool {
        isCleaned && min(horizon, end) > cleanOffset
    }

    /// The extent of a log that has all its tombstones.
    package static let none = PurgeExtent(horizon: .zero, isCleaned: false)
}
