// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import SerfWire

/// Selection of the address that other members receive, and whether they can reach it.
enum AdvertisedAddress {
    /// Chooses the address.
    ///
    /// - Parameters:
    ///   - advertised: The address in the settings, after a name lookup.
    ///   - bound: The address of the sockets.
    ///   - machine: The addresses of the machine's interfaces.
    static func choose(
        advertised: Endpoint?, bound: Endpoint, machine: [IPAddress]
    ) throws(MembershipError) -> Endpoint {
        if let advertised {
            guard !advertised.address.isUnspecified else {
                throw MembershipError(
                    .unreachableAddress,
                    "\(advertised) cannot be advertised: it is not routable; advertise an "
                        + "address that other members can reach")
            }
            return advertised
        }
        guard bound.address.isUnspecified else { return bound }
        let isIPv6 = if case .v6 = bound.address { true } else { false }
        // A socket on :: also accepts IPv4; a socket on 0.0.0.0 accepts only IPv4.
        let usable = machine.filter { address in
            let isFit = if case .v4 = address { true } else { isIPv6 }
            return isFit && !address.isLoopback && !address.isUnspecified && !address.isLinkLocal
        }
        let address = usable.first(where: \.isPrivate) ?? usable.first
        let loopback: IPAddress = isIPv6 ? .v6(0, 1) : .v4(0x7f00_0001)
        return Endpoint(address: address ?? loopback, port: bound.port)
    }

    /// Throws if a loopback address would be advertised to a member on another machine.
    static func check(_ advertised: Endpoint, reaches seed: String, isLoopback: Bool)
        throws(MembershipError)
    {
        guard advertised.address.isLoopback, !isLoopback else { return }
        throw MembershipError(
            .unreachableAddress,
            "members such as \(seed) cannot reach this node at \(advertised); bind to or "
                + "advertise a routable address")
    }

    /// The addresses of this machine's interfaces, in the system's order.
    static func ofMachine() -> [IPAddress] {
        // If the interfaces cannot be listed, fall back to the loopback address.
        let devices = (try? System.enumerateDevices()) ?? []
        return devices.compactMap { $0.address.flatMap(Endpoint.init)?.address }
    }
}
