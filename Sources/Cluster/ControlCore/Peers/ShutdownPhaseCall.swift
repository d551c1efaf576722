// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions

/// Asks a server whether it is about to stop.
struct ShutdownPhaseCall: PeerCall, EmptyPayload {
    typealias Response = ShutdownPhase

    static let kind = PeerCallKind.stopPhase
    static let timeout = Duration.seconds(2)
}

/// The progress of a server's shutdown, encoded as one byte.
enum ShutdownPhase: UInt8, ByteCodable {
    /// The server was not asked to stop.
    case serving = 0
    /// The server was asked to stop but is still needed, and will check again before it stops.
    case waiting = 1
    /// The server is checking whether it can stop, and may stop without asking the other servers
    /// again.
    case checking = 2
    /// The server has decided to stop.
    case leaving = 3
}
