// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Encryption
package import NIOCore

/// The parts that the admin port needs to listen and to answer probes; none needs an open broker.
package struct AdminListener: Sendable {
    /// The address to listen on.
    let host: String
    let port: Int
    /// `nil` for a port without TLS.
    let tls: TLSPort?
    /// Names other than the server's addresses under which browsers reach the port.
    let isOwnName: @Sendable (String) -> Bool
    /// The origin of a proxy in front of the port; `nil` without one.
    let proxyOrigin: String?
    /// Adds handlers that count and limit connections.
    let prepare: @Sendable (any Channel) throws -> Void
    /// The reasons why the server is not ready.
    let obstacles: @Sendable () -> [Readiness.Obstacle]
    /// Whether a restart would help the server.
    let needsRestart: @Sendable () -> Bool

    package init(
        host: String, port: Int, tls: TLSPort?, isOwnName: @escaping @Sendable (String) -> Bool,
        proxyOrigin: String?, prepare: @escaping @Sendable (any Channel) throws -> Void,
        obstacles: @escaping @Sendable () -> [Readiness.Obstacle],
        needsRestart: @escaping @Sendable () -> Bool
    ) {
        self.host = host
        self.port = port
        self.tls = tls
        self.isOwnName = isOwnName
        self.proxyOrigin = proxyOrigin
        self.prepare = prepare
        self.obstacles = obstacles
        self.needsRestart = needsRestart
    }

    var site: OwnSite { OwnSite(isOwnName: isOwnName, proxyOrigin: proxyOrigin) }
}
