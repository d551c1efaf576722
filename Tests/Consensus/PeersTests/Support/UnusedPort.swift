// SPDX-License-Identifier: Apache-2.0

import Glibc
import NIOCore
import Testing

/// A port that is taken and refuses connections, so that no other program can answer there.
final class UnusedPort {
    let port: Int
    private let descriptor: CInt

    init(on host: String) throws {
        descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue), 0)
        var address = try SocketAddress(ipAddress: host, port: 0).withSockAddr { address, _ in
            UnsafeRawPointer(address).load(as: sockaddr_in.self)
        }
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutablePointer(to: &address) { [descriptor] pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, size) == 0 ? getsockname(descriptor, $0, &size) : -1
            }
        }
        try #require(status == 0)
        port = try #require(SocketAddress(address).port)
    }

    deinit { Glibc.close(descriptor) }
}
