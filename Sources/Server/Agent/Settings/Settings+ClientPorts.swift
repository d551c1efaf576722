// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Encryption

extension Settings {
    /// The ports for clients, and whether each requires authentication.
    ///
    /// The HTTP ports require it if any other does. The gRPC port does not follow Kafka's SASL, which
    /// would lock out gRPC clients that have no password yet.
    var clientPorts: [ServerReport.ClientPort] {
        var ports = [("gRPC", requiresAuthentication || requiresCertificate(on: .grpc))]
        if listen.kafkaAddress != nil { ports.append(("Kafka", kafkaRequiresAuthentication)) }
        ports += namedKafkaPorts.map { ("Kafka (\($0.name))", $0.requiresAuthentication) }
        if listen.adminAddress != nil { ports.append(("admin", ports.contains { $0.1 })) }
        if listen.schemasAddress != nil { ports.append(("schemas", ports.contains { $0.1 })) }
        return ports.map { ServerReport.ClientPort(name: $0.0, requiresAuthentication: $0.1) }
    }

    /// Whether the default Kafka port requires a password or a certificate.
    var kafkaRequiresAuthentication: Bool {
        !kafka.saslMechanisms.isEmpty || requiresCertificate(on: .kafka)
    }

    /// With `tls.mode: optional` a client avoids the certificate by connecting without TLS.
    private func requiresCertificate(on port: TLSProtocol) -> Bool {
        tls.mode(of: port) == .required && tls.clients(of: port) == .required
    }
}
