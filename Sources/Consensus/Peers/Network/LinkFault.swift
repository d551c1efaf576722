// SPDX-License-Identifier: Apache-2.0

/// The reason why a wanted server counts as lost although it shows signs of life.
package enum LinkFault: Sendable, Equatable {
    /// Handshakes succeed, and probes do not arrive.
    case losesLargePackets
    /// TCP connections open, and TLS handshakes time out.
    ///
    /// Certificates need large packets, but a frozen process looks the same.
    case stallsTLSHandshakes
    /// The other server connects to this one, which cannot connect to it.
    case inboundOnly
    /// This server connects to the other one, which cannot connect back.
    case outboundOnly
}
