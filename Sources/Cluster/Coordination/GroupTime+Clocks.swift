// SPDX-License-Identifier: Apache-2.0

package import GroupCore
internal import Records
package import Replication

extension GroupTime {
    /// A server's time, as far as it can be trusted: a wrong clock would delete offsets too early.
    ///
    /// - Parameter clocks: The clocks of the other servers; `nil` if they are not known yet.
    package init(_ time: NodeTime, clocks: PeerClocks?) {
        let error = clocks?.error(at: time)
        // To the next coordinator, offsets with the time of a clock that is behind would look old.
        let delay = max(0, 0 &- (error ?? 0))
        self.init(
            milliseconds: time.milliseconds, wallTime: time.wall.advanced(by: delay),
            countsAge: clocks != nil && error == nil)
    }
}
