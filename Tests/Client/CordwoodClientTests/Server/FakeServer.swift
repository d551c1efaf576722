// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Glibc
import Synchronization

@testable import CordwoodClient

/// A server for a ``FakeLog`` on a loopback port, which can be killed and restarted.
final class FakeServer: Sendable {
    let port: Int
    private let server: GRPCServer<HTTP2ServerTransport.Posix>
    private let task: Task<Void, any Error>
    private let wasKilled = Mutex(false)

    /// Starts a server; the default is any free port.
    init(
        _ log: FakeLog, port: Int = 0, groups: FakeGroupService = FakeGroupService(),
        node: FakeNode? = nil, interceptors: [any ServerInterceptor] = []
    ) async throws {
        let transport = HTTP2ServerTransport.Posix(
            address: .ipv4(host: "127.0.0.1", port: port), transportSecurity: .plaintext)
        var services: [any RegistrableRPCService] = [
            FakeLogService(log: log, node: node), FakeTopicService(log: log, node: node),
            groups,
        ]
        if let node { services += [FakeProducerService(), FakeBookService(node: node)] }
        let server = GRPCServer(
            transport: transport, services: services, interceptors: interceptors)
        self.server = server
        task = Task { try await server.serve() }
        let port = try await transport.listeningAddress.ipv4?.port ?? 0
        self.port = port
        node?.address.withLock { $0 = "127.0.0.1:\(port)" }
    }

    /// Drops all connections, like a crash.
    ///
    /// The transport traps if it is cancelled while it accepts a connection. The listener is
    /// therefore closed first, and no connection arrives once the port is free. A second call does
    /// nothing: another test's server may have the port by then.
    func kill() async {
        let isFirst = wasKilled.withLock { wasKilled in
            defer { wasKilled = true }
            return !wasKilled
        }
        guard isFirst else { return }
        server.beginGracefulShutdown()
        while !PortProbe.isFree(port) { await Task.yield() }
        task.cancel()
        _ = await task.result
    }
}

/// Runs a server with a client for it.
func withFakeServer(
    _ log: FakeLog, requestTimeout: Duration? = nil, retryTimeout: Duration? = nil,
    groups: FakeGroupService = FakeGroupService(), interceptors: [any ServerInterceptor] = [],
    _ body: (CordwoodClient, FakeServer) async throws -> Void
) async throws {
    let server = try await FakeServer(log, groups: groups, interceptors: interceptors)
    var configuration = CordwoodClient.Configuration(server: "127.0.0.1:\(server.port)")
    if let requestTimeout { configuration.requestTimeout = requestTimeout }
    if let retryTimeout { configuration.retryTimeout = retryTimeout }
    do {
        try await CordwoodClient.withClient(configuration) { try await body($0, server) }
    } catch {
        await server.kill()
        throw error
    }
    await server.kill()
}

/// Checks whether a port has a listener, without connecting to it.
private enum PortProbe {
    static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var reuse: Int32 = 1
        setsockopt(
            descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        return withUnsafeBytes(of: &address) { bytes in
            guard let name = bytes.assumingMemoryBound(to: sockaddr.self).baseAddress else {
                return false
            }
            // Binding fails while a port has a listener, whatever connections remain.
            return bind(descriptor, name, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
                && listen(descriptor, 1) == 0
        }
    }
}
