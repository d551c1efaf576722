// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions

/// Asks a server whether it is about to stop.
struct StopPhaseCall: PeerCall, EmptyPayload {
    typealias Response = StopPhase

    static let kind = PeerCallKind.stopPhase
    static let timeout = Duration.seconds(2)
}

/// The progress of a server's stop, as one byte.
enum StopPhase: UInt8, ByteCodable {
    case serving = 0
    /// The server was asked to stop, and will check again before it does.
    case waiting = 1
    /// The server is checking whether it can stop, and may do so without asking again.
    case checking = 2
    case leaving = 3
}
