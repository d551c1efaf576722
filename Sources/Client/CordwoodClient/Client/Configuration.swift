// SPDX-License-Identifier: Apache-2.0

extension CordwoodClient {
    /// The servers' addresses and the timeouts of a client.
    public struct Configuration: Sendable, Equatable {
        /// The addresses of servers as `host:port`; the port defaults to 8400.
        ///
        /// `https://` in front of an address turns on TLS for all servers.
        /// `unix:PATH` is the socket of a server on this machine, `DATA_DIR/admin/socket`. Over it, the
        /// client may do everything, and that server passes its calls on.
        ///
        /// One is enough to find all servers of a cluster. Others are of use when that one is down.
        /// If a leader's advertised address does not answer, as behind a port forward, a server that
        /// does answer forwards the calls.
        public var servers: [String]
        /// The first address.
        public var server: String {
            get { servers.first ?? "" }
            set { servers = [newValue] }
        }
        /// The files for TLS; `nil` for connections without TLS, unless an address begins with
        /// `https://`.
        public var tls: TLS?
        /// The user and password that every call is made with; `nil` for none.
        ///
        /// They are sent only over TLS or to a loopback address, and not over a `unix:` socket. Without
        /// TLS the client stays with the configured servers, which forward its calls.
        public var credentials: Credentials?
        /// The source of the token that every call is made with, in place of ``credentials``.
        ///
        /// Tokens are sent under the same conditions as a password.
        public var tokenProvider: TokenProvider?
        /// The limit for one request, from the call to the response.
        public var requestTimeout: Duration = .seconds(30)
        /// The limit for the server to accept a producer's or consumer's stream.
        ///
        /// A refused connection fails at once; this timeout is for a server that does not answer.
        public var connectTimeout: Duration = .seconds(5)
        /// How long producers and consumers try to reconnect before they throw.
        ///
        /// The time starts anew whenever the server makes progress for them.
        public var retryTimeout: Duration = .seconds(30)

        /// The paths of files in PEM form.
        ///
        /// The next connection uses files that have changed.
        public struct TLS: Sendable, Equatable {
            /// The authorities that sign the certificates of servers; `nil` for those that the
            /// system trusts.
            public var authorities: String?
            /// The client's certificate; `nil` for none.
            public var certificate: String?
            /// The private key of the certificate.
            public var key: String?

            /// TLS with these files.
            public init(
                authorities: String? = nil, certificate: String? = nil, key: String? = nil
            ) {
                self.authorities = authorities
                self.certificate = certificate
                self.key = key
            }
        }

        /// A user of the cluster and its password, which descriptions and `dump` leave out.
        public struct Credentials: Sendable, Equatable, CustomStringConvertible, CustomReflectable {
            /// The user's name, which must not contain a colon.
            public var user: String
            /// The user's password.
            public var password: String

            /// Credentials with these values.
            public init(user: String, password: String) {
                self.user = user
                self.password = password
            }

            /// The user's name.
            public var description: String { user }

            /// The user's name alone.
            public var customMirror: Mirror { Mirror(self, children: ["user": user]) }
        }

        /// A configuration with the default timeouts.
        public init(server: String = "127.0.0.1:8400") {
            servers = [server]
        }

        /// A configuration with several servers of one cluster, and the default timeouts.
        public init(servers: [String]) {
            self.servers = servers
        }
    }
}
