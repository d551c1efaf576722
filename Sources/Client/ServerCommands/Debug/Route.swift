// SPDX-License-Identifier: Apache-2.0

internal import Conventions
internal import Faults
internal import Glibc

/// Finds the local address that packets to another machine are sent from.
enum Route {
    /// Returns the local address on the route to `remote`, with port 0.
    ///
    /// Blocks during the name lookup. Connecting a UDP socket sends no packet; the system only
    /// selects a route.
    ///
    /// - Throws: ``Faults/ErrorCode/joinFailed`` if the host is unknown or unreachable.
    static func local(to remote: ListenAddress) throws(Fault) -> ListenAddress {
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC
        hints.ai_socktype = Int32(SOCK_DGRAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(remote.host, "\(remote.port)", &hints, &list)
        guard status == 0, let list else {
            throw Fault(
                .joinFailed,
                "cannot resolve \(remote.host): \(String(cString: gai_strerror(status)))")
        }
        defer { freeaddrinfo(list) }
        var next: UnsafeMutablePointer<addrinfo>? = list
        while let info = next?.pointee {
            if let host = host(on: info) { return ListenAddress(host: host, port: 0) }
            next = info.ai_next
        }
        throw Fault(.joinFailed, "no route to \(remote.host)")
    }

    /// The local address of a UDP socket that is connected to a remote address.
    private static func host(on info: addrinfo) -> String? {
        let descriptor = socket(info.ai_family, info.ai_socktype, 0)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        guard connect(descriptor, info.ai_addr, info.ai_addrlen) == 0 else { return nil }
        var storage = sockaddr_storage()
        var size = socklen_t(MemoryLayout<sockaddr_storage>.size)
        // The system writes an address of the socket's family, and its size, into the storage; all
        // pointers are used only during these calls.
        return withUnsafeMutablePointer(to: &storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                guard getsockname(descriptor, address, &size) == 0 else { return nil }
                var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
                let status = getnameinfo(
                    address, size, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
                guard status == 0 else { return nil }
                return String(
                    decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            }
        }
    }
}
