// SPDX-License-Identifier: Apache-2.0

/// The names with which `grpc.health.v1` reports a server's readiness, as `/readyz` does.
package enum ReadinessCheck {
    /// The service name to ask for.
    package static let service = "readiness"
    /// The response header of `Check` with the reasons why the server is not ready, separated by commas.
    package static let header = "cordwood-not-ready"
}
