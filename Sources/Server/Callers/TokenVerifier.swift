// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Tokens

/// The interface to the issuers whose tokens a server accepts.
package protocol TokenVerifier: Sendable {
    /// The issuers whose keys cannot be fetched.
    var failures: [IssuerFailure] { get }

    /// Checks everything of a token but its times, off the event loops.
    func verify(_ token: String, from address: String) async throws(TokenRefusal) -> TokenIdentity
}
