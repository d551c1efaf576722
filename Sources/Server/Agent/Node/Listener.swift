// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import GRPCCore
internal import Glibc
internal import NIOCore
internal import Sockets

/// Resolves addresses to listen on, and explains errors with them.
enum Listener {
    /// The protection that a port needs before other machines may reach it.
    enum Protection: String {
        case tls = "TLS"
        case keys

        /// The settings that turn the protection on.
        var settings: String {
            switch self {
            case .tls: "tls.cert and tls.key"
            case .keys: "gossip.keys.file"
            }
        }
    }

    /// Resolves an address to listen on; blocks while a name is looked up.
    ///
    /// - Throws: ``Faults/ErrorCode/plaintextRefused`` for an address that other machines can
    ///   reach, unless `allowPlaintext` is set.
    ///
    /// - Parameters:
    ///   - key: The setting that the address comes from.
    ///   - protection: The protection that the error message says is missing.
    static func resolve(
        _ address: ListenAddress, of key: String, allowPlaintext: Bool,
        protection: Protection = .tls
    ) throws(Fault) -> ListenAddress {
        var resolved = address
        if address.host == "localhost" {
            // Always choose the same one of its two addresses.
            resolved.host = "127.0.0.1"
        } else {
            do {
                // Look up names only: where loopback is the machine's only IPv4 address, a lookup
                // turns even 127.0.0.1 into an IPv6 address.
                let found =
                    try (try? NIOCore.SocketAddress(ipAddress: address.host, port: address.port))
                    ?? .makeAddressResolvingHost(address.host, port: address.port)
                resolved.host = found.hostAndZone ?? address.host
            } catch {
                throw Fault(
                    .invalidValue, "\(key): cannot resolve host \(address.host)",
                    hint: "Use an address of this machine, such as 127.0.0.1.")
            }
        }
        guard allowPlaintext || resolved.isLoopback == true else {
            throw Fault(
                .plaintextRefused,
                "\(address) can be reached from other machines, without \(protection.rawValue)",
                hint:
                    "Set \(protection.settings), or accept the risk with insecure_allow_plaintext=true "
                    + "(cordwood serve --insecure-allow-plaintext).")
        }
        return resolved
    }

    /// The fault for a transport that cannot listen.
    ///
    /// - Parameter flag: The option that chooses another address.
    static func fault(
        _ error: (any Error)?, listeningOn address: ListenAddress, flag: String = "--listen"
    ) -> Fault {
        let cause = (error as? RuntimeError)?.cause ?? error
        guard let code = (cause as? IOError)?.errnoCode else {
            return Fault(
                .internalError, "cannot listen on \(address): \(cause.map { "\($0)" } ?? "stopped")"
            )
        }
        switch code {
        case EADDRINUSE:
            return Fault(
                .addressInUse, "\(address) is already in use",
                hint: """
                    Stop the program that uses it (see `ss -ltnp`), or choose another address \
                    with \(flag); port 0 selects a free port.
                    """)
        case EADDRNOTAVAIL:
            return Fault(
                .invalidValue, "\(address) is not an address of this machine",
                hint: "Use a local address, such as 127.0.0.1.")
        case EACCES:
            return Fault(
                .invalidValue, "permission denied to listen on \(address)",
                hint: (1..<1024).contains(address.port) ? "Use port 1024 or higher." : nil)
        default:
            return Fault(
                .internalError, "cannot listen on \(address): \(String(cString: strerror(code)))")
        }
    }
}
