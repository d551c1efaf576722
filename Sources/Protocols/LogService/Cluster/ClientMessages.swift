// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults
internal import LogAPI
internal import SwiftProtobuf

extension Cordwood_V1_ListClientsResponse {
    /// Adds the answer of a server.
    mutating func add(_ answer: Result<ClientReport, Fault>, of server: UInt32) {
        let server = Int32(clamping: server)
        switch answer {
        case .success(let report):
            connections += report.connections.map { .init($0, to: server) }
            refusals += report.refusals.map { refusal in
                .with {
                    $0.server = server
                    $0.host = refusal.host
                    $0.principal = refusal.principal
                    $0.reason = refusal.reason
                    $0.count = refusal.count
                    $0.lastTimeMs = refusal.time
                }
            }
        case .failure(let fault):
            missingServers.append(
                .with {
                    $0.server = server
                    $0.reason = fault.message
                })
        }
    }
}

extension Cordwood_V1_ClientConnection {
    fileprivate init(_ connection: ClientReport.Connection, to server: Int32) {
        self.init()
        self.server = server
        `protocol` = "\(connection.language)"
        address = connection.address
        principal = connection.principal.name
        if connection.principal.proof != .nothing { proof = "\(connection.principal.proof)" }
        tlsVersion = connection.tlsVersion
        software = connection.software
        clientID = connection.clientID
        connectTimeMs = connection.start
        receivedBytes = connection.receivedBytes
        sentBytes = connection.sentBytes
        if connection.certificateEnd > 0 { certificateEndTimeMs = connection.certificateEnd }
    }
}
