// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The servers that a server counts as lost although they run, by the fault of the link to them.
package struct LinkFaults: Sendable, Equatable {
    /// The link loses large packets, as with a wrong MTU.
    package var lossy: [UInt32] = []
    /// They connect to this server, which cannot connect to them.
    package var inboundOnly: [UInt32] = []
    /// This server connects to them, and they cannot connect back.
    package var outboundOnly: [UInt32] = []

    package init() {}

    package func contains(_ server: UInt32) -> Bool {
        lossy.contains(server) || inboundOnly.contains(server) || outboundOnly.contains(server)
    }
}

extension LinkFaults: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        lossy = try reader.read()
        inboundOnly = try reader.read()
        outboundOnly = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(lossy)
        bytes.write(inboundOnly)
        bytes.write(outboundOnly)
    }
}
