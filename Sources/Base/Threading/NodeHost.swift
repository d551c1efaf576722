// SPDX-License-Identifier: Apache-2.0

/// The owner of a pure node, which a ``NodeThread`` creates and calls on its thread.
package protocol NodeHost: AnyObject, SendableMetatype {
    /// The monotonic time of the node's next timer, in milliseconds; `nil` if none runs.
    var nextDeadline: Int64? { get }

    /// Runs before the steps of a turn, to read the clocks.
    func beginTurn()
    /// Runs after the steps of a turn, also if a timer began it and there were none.
    func endTurn()
    /// Ends the node in place of ``endTurn()``; no call follows.
    func stop()
}
