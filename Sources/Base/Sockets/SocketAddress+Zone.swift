// SPDX-License-Identifier: Apache-2.0

public import NIOCore

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// Adds zones to IPv6 addresses.
///
/// A link-local address (`fe80::/10`) is valid only on one link, so it needs a network interface,
/// as in `fe80::1%eth0` (RFC 4007 §11). In the system's structure, the address begins at byte 8 and
/// the zone's number at byte 24.
extension SocketAddress {
    /// The interface number of a link-local address; 0 for none.
    public var zone: UInt32 {
        guard case .v6(let address) = self else { return 0 }
        return withUnsafeBytes(of: address.address) {
            $0.loadUnaligned(fromByteOffset: 24, as: UInt32.self)
        }
    }

    /// The IP address as text, with its zone if it has one.
    ///
    /// IPv4 addresses from an IPv6 socket (`::ffff:…`) are returned in IPv4 notation.
    public var hostAndZone: String? {
        guard let host = ipAddress else { return nil }
        if host.hasPrefix("::ffff:"), host.contains(".") { return String(host.dropFirst(7)) }
        guard zone != 0 else { return host }
        var name = [CChar](repeating: 0, count: Int(IF_NAMESIZE))
        // An interface that was removed has no name.
        guard if_indextoname(zone, &name) != nil else { return "\(host)%\(zone)" }
        let bytes = name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return "\(host)%\(String(decoding: bytes, as: UTF8.self))"
    }

    /// Returns a link-local address with this zone, and any other address unchanged.
    public func inZone(_ zone: UInt32) -> SocketAddress {
        guard case .v6(let address) = self else { return self }
        var whole = address.address
        let isLinkLocal = withUnsafeMutableBytes(of: &whole) { bytes in
            guard bytes[8] == 0xFE, bytes[9] & 0xC0 == 0x80 else { return false }
            bytes.storeBytes(of: zone, toByteOffset: 24, as: UInt32.self)
            return true
        }
        return isLinkLocal ? SocketAddress(whole) : self
    }
}
