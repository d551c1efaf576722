// SPDX-License-Identifier: Apache-2.0

internal import ControlCore
internal import Faults
internal import Synchronization

extension Broker {
    /// Whether the server was asked to stop; it may still serve, until that is safe.
    public var isAwaitingStop: Bool { stopRequest.withLock { $0 } }

    /// Notes that the server was asked to stop.
    package func noteStopRequest() { stopRequest.withLock { $0 = true } }

    /// Returns once no Raft group needs this server for its in-sync majority, or waiting is futile.
    ///
    /// The server must stop afterwards, since the others count it as absent.
    package func waitUntilDispensable(atMost limit: Duration) async {
        let milliseconds = Int64(min(limit, .seconds(86_400)) / .milliseconds(1))
        // The gate logs the outcome. A control plane that refuses requests must not prevent the stop.
        _ = try? await control.request { $0.shutdown.wait(atMost: milliseconds, then: $1) }
    }
}
