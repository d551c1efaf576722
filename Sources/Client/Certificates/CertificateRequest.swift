// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Glibc
internal import SwiftASN1
internal import X509

/// The intended content of a certificate.
public struct CertificateRequest: Sendable {
    /// The subject's common name: who a client is.
    public var name: String
    /// Whether the certificate is for a server, which is a client of other servers too.
    public var isForServer: Bool
    /// The names and IP addresses under which clients reach a server.
    public var hosts: [String]
    /// The subject as a URI, such as `spiffe://example.org/orders`.
    public var uri: String?
    /// For how many days the certificate is valid.
    public var days: Int

    /// Creates a request for a server's certificate.
    public static func server(
        name: String, hosts: [String], uri: String? = nil, days: Int
    ) -> CertificateRequest {
        CertificateRequest(name: name, isForServer: true, hosts: hosts, uri: uri, days: days)
    }

    /// Creates a request for a client's certificate.
    public static func client(name: String, uri: String?, days: Int) -> CertificateRequest {
        CertificateRequest(name: name, isForServer: false, hosts: [], uri: uri, days: days)
    }

    func alternativeNames() throws(Fault) -> [GeneralName] {
        var names: [GeneralName] = []
        for host in hosts {
            let name = try Self.name(of: host)
            if !names.contains(name) { names.append(name) }
        }
        if let uri {
            guard uri.utf8.allSatisfy({ (0x21...0x7e).contains($0) }), uri.contains("://") else {
                throw Fault(
                    .invalidArgument, "a URI is missing or malformed",
                    hint: "Specify a URI such as spiffe://example.org/orders")
            }
            names.append(.uniformResourceIdentifier(uri))
        }
        return names
    }

    private static func name(of host: String) throws(Fault) -> GeneralName {
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        let address = isBracketed ? String(host.dropFirst().dropLast()) : host
        if let bytes = IPAddress.bytes(address) {
            return .ipAddress(ASN1OctetString(contentBytes: bytes[...]))
        }
        let labels = host.split(separator: ".", omittingEmptySubsequences: false)
        let isName = labels.enumerated().allSatisfy { number, label in
            if number == 0, label == "*", labels.count > 1 { return true }
            return (1...63).contains(label.utf8.count)
                && label.utf8.allSatisfy {
                    UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0 | 0x20
                        || UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0
                        || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_")
                }
        }
        guard isName, host.utf8.count <= 253 else {
            throw Fault(
                .invalidArgument, "'\(host)' is neither a host name nor an IP address",
                hint: "Omit the scheme and port, as in db1.example.org or 10.0.0.7")
        }
        return .dnsName(host)
    }
}

/// IP addresses as in certificates.
enum IPAddress {
    /// The 4 or 16 bytes of an address; `nil` if the text is none.
    static func bytes(_ text: String) -> [UInt8]? {
        for (family, size) in [(AF_INET, 4), (AF_INET6, 16)] {
            var bytes = [UInt8](repeating: 0, count: size)
            if inet_pton(family, text, &bytes) == 1 { return bytes }
        }
        return nil
    }

    /// The text of 4 or 16 bytes; `nil` for any other count.
    static func text(_ bytes: ArraySlice<UInt8>) -> String? {
        guard bytes.count == 4 || bytes.count == 16 else { return nil }
        let family = bytes.count == 4 ? AF_INET : AF_INET6
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let isText = bytes.withUnsafeBytes {
            inet_ntop(family, $0.baseAddress, &text, socklen_t(text.count)) != nil
        }
        guard isText else { return nil }
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
