// SPDX-License-Identifier: Apache-2.0

public import Records
package import Replication

/// The clocks of a broker; tests replace them.
public struct BrokerClock: Sendable {
    /// The wall clock.
    public var wall: @Sendable () -> Timestamp
    /// Milliseconds of a clock that never jumps.
    public var monotonic: @Sendable () -> Int64

    /// Blocks the calling thread for a number of microseconds.
    public var pause: @Sendable (UInt32) -> Void

    /// Clocks made of these closures.
    public init(
        wall: @escaping @Sendable () -> Timestamp, monotonic: @escaping @Sendable () -> Int64,
        pause: @escaping @Sendable (UInt32) -> Void = { _ in }
    ) {
        self.wall = wall
        self.monotonic = monotonic
        self.pause = pause
    }

    package var now: Timestamp { wall() }

    /// Both times.
    package var time: NodeTime { NodeTime(wall: wall(), milliseconds: monotonic()) }
}
