// SPDX-License-Identifier: Apache-2.0

/// A length field that no request may have; it is often the beginning of another protocol.
struct BadLength {
    let length: Int32
    let lengthMax: Int

    /// The reason for closing the connection.
    var reason: String {
        switch UInt32(bitPattern: length) {
        case 0x1603_0000...0x1603_04ff: "received a TLS handshake on a plaintext listener"
        // "GET ", "POST", "HEAD", "PUT ".
        case 0x4745_5420, 0x504f_5354, 0x4845_4144, 0x5055_5420:
            "received an HTTP request on a Kafka listener"
        case 0x5052_4920: "received an HTTP/2 preface: gRPC uses a separate port"
        default: "invalid request size \(length): expected 1 to \(lengthMax) bytes"
        }
    }
}
