// SPDX-License-Identifier: Apache-2.0

public import Records

/// The time of a node's calls: a wall clock for records, and one that never jumps for timers.
public struct NodeTime: Sendable, Equatable {
    /// The wall clock; in a cluster, the time on which most of its nodes agree.
    public var wall: Timestamp
    /// Milliseconds of the monotonic clock.
    public var milliseconds: Int64
    /// How the machine's clock compares with those of the other nodes.
    package private(set) var verdict = ClockVerdict()

    /// A time with these values.
    public init(wall: Timestamp, milliseconds: Int64) {
        self.wall = wall
        self.milliseconds = milliseconds
    }

    /// The machine's time, corrected by a verdict.
    init(machine: NodeTime, _ verdict: ClockVerdict) {
        wall = machine.machineWall.advanced(by: verdict.correction)
        milliseconds = machine.milliseconds
        self.verdict = verdict
    }

    /// Whether records and offsets may be deleted for their age.
    package var countsAge: Bool { verdict.isCompared && verdict.error == nil }

    /// The machine's own wall clock.
    package var machineWall: Timestamp { wall.advanced(by: 0 &- verdict.correction) }

    /// The machine's wall clock when the monotonic one was 0; it changes when the clock is set.
    package var machineOrigin: Timestamp { machineWall.advanced(by: -milliseconds) }
}

/// The result of comparing a machine's wall clock with those of the other nodes, in milliseconds.
package struct ClockVerdict: Sendable, Equatable {
    /// The cluster's time, less the machine's.
    package var correction: Int64 = 0
    /// If either of two clocks may be right, the distance from the earlier one to the cluster's time.
    package var spread: Int64 = 0
    /// The machine's lead over the others, if that is too much or has not been confirmed.
    package var error: Int64?
    /// `false` for a minute after a start, or until another node has told its time.
    ///
    /// The only voter of a group leads before it is connected, and a machine may boot with a wrong clock.
    package var isCompared = true
}
