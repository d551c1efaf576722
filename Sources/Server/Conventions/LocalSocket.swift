// SPDX-License-Identifier: Apache-2.0

internal import Glibc
package import Logging
internal import NIOCore

/// The Unix socket in a data directory, for the administrator.
///
/// Only the directory's owner can open it, so its clients may do everything.
public struct LocalSocket: Sendable, Equatable {
    /// The longest path that SwiftNIO takes for a socket, in bytes.
    package static let pathSizeMax = 103

    /// The path of the socket.
    public let path: String

    /// The socket of the server with this data directory.
    public init(in dataDirectory: String) { path = dataDirectory + "/admin/socket" }

    /// Whether a server listens on the socket, and this process may connect.
    public var isOpen: Bool {
        // A path that is too long is no socket.
        guard let address = try? SocketAddress(unixDomainSocketPath: path) else { return false }
        let type = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
        let descriptor = socket(AF_UNIX, Int32(type), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return address.withSockAddr { connect(descriptor, $0, socklen_t($1)) == 0 }
    }

    /// Makes the socket's directory, which only its owner may enter.
    ///
    /// - Returns: Whether the server can listen on the socket; the log says why not.
    package func prepare(logger: Logger) -> Bool {
        let directory = String(path.dropLast("/socket".count))
        let problem: String
        if path.utf8.count > Self.pathSizeMax {
            problem = "a socket path can have at most \(Self.pathSizeMax) bytes"
        } else if mkdir(directory, 0o700) != 0 && errno != EEXIST || chmod(directory, 0o700) != 0 {
            problem = String(cString: strerror(errno))
        } else {
            return true
        }
        note(problem, in: logger)
        return false
    }

    /// Logs that the socket is not served.
    package func note(_ problem: String, in logger: Logger) {
        logger.warning(
            "cannot open the local administration socket",
            metadata: ["path": "\(path)", "reason": "\(problem)"])
    }
}
