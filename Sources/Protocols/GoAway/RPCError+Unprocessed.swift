// SPDX-License-Identifier: Apache-2.0

package import GRPCCore

extension RPCError {
    /// Whether the call has met a closing connection, so that no server has processed it (RFC 9113 §8.7).
    ///
    /// Only the transport's words tell that. Ask this of no status of a server, which may quote any name.
    package var isUnprocessed: Bool {
        sequence(first: self) { $0.cause as? RPCError }.contains { error in
            Self.refusals.contains { error.message.contains($0) }
        }
    }

    /// The transport's messages for a stream that it could not open, or that the server has refused.
    private static let refusals = [
        "no subchannel available", "subchannel isn't ready", "subchannel is unavailable",
        "Subchannel shutdown", "refused stream",
    ]
}
