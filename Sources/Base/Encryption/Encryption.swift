// SPDX-License-Identifier: Apache-2.0

// TLS for all ports of a server.
//
//     tls.cert  tls.key  tls.ca ──every 10 s──▶ TLSContexts ──newest──▶ handler of a new connection
//
// `TLSContexts` makes a context of the files, and a new one whenever their content has changed.
// `TLSPort` adds TLS to the connections of one port; with `TLSDetector` the port takes plaintext as
// well. `HandshakeLimits` spread the handshakes of clients that come all at once.
// `CertificateVerifier` verifies the other side's certificate on every port, and `Error.tlsFailure`
// says in words why a handshake failed. `CertificateOwner` is the client behind a connection.
