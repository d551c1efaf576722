// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Completions
package import Faults

/// A call to another server as it is sent: directly, or through a third server.
///
/// ```
///   1 ──✕── 2      Server 1 sends a `DetourCall` to server 3,
///    ╲     ╱       which makes the call and returns its result.
///       3
/// ```
///
/// The route is chosen once, before the call is sent. A failed call is never repeated on the other
/// route, because its receiver may have carried it out.
package struct RoutedCall: Sendable {
    /// The server to send the call to.
    package let nextHop: UInt32
    package let kind: PeerCallKind
    package let payload: [UInt8]
    /// The server that is to carry out the call.
    private let receiver: UInt32

    /// - Parameter detour: The third server through which to reach the receiver; `nil` for a direct
    ///   call. See ``ClusterView/detour(to:)``.
    package init(
        _ kind: PeerCallKind, _ payload: [UInt8], to receiver: UInt32, timeout: Duration,
        detour: UInt32?
    ) {
        self.receiver = receiver
        guard let detour, kind.allowsDetour else {
            nextHop = receiver
            self.kind = kind
            self.payload = payload
            return
        }
        let call = DetourCall(
            receiver: receiver, innerKind: kind.rawValue,
            timeoutMilliseconds: UInt32(clamping: Int64(timeout / .milliseconds(1))),
            payload: payload)
        nextHop = detour
        self.kind = DetourCall.kind
        self.payload = call.encoded
    }

    /// The result for the caller, given the answer of ``nextHop``.
    package func result(of answer: Result<[UInt8], Fault>) -> Result<[UInt8], Fault> {
        guard nextHop != receiver else { return answer }
        do throws(Fault) {
            return try DetourCall.response(answer.get(), of: nextHop).result
        } catch  where error.code == .deadlineExceeded || error.code == .cancelled {
            return .failure(error)
        } catch {
            // The detour itself has failed, and callers must not mistake its error for the
            // receiver's. In particular, the third server answers `invalidArgument` if its release
            // lacks `DetourCall`. Callers would conclude that the receiver's release lacks the
            // inner call.
            let message =
                "server \(receiver) cannot be reached through server \(nextHop): \(error.message)"
            return .failure(Fault(.unreachable, message))
        }
    }
}
