// SPDX-License-Identifier: Apache-2.0

internal import Callers
internal import Faults
internal import Synchronization
package import Tokens

/// Makes the requests of the console's login, since the page may connect only to its own server.
///
/// It keeps no session. Any thread may call.
package final class ConsoleLogin: Sendable {
    private static let discoveryAgeMax = Duration.seconds(300)

    package let issuer: IssuerSettings
    package let clientID: String
    package let scope: String
    /// Empty for none.
    package let audience: String
    /// Empty for a public client.
    private let secretFile: String
    private let cached = Mutex<(client: OAuthClient, end: ContinuousClock.Instant)?>(nil)
    /// Anonymous clients cause these requests: one limit for each address, and one for all.
    private let ofAddress = AddressLimiter(runningMax: 1, waitingMax: 32)
    private let ofAll = AddressLimiter(runningMax: 4, waitingMax: 64)

    package init(
        at issuer: IssuerSettings, clientID: String, secretFile: String, scope: String,
        audience: String
    ) {
        self.issuer = issuer
        self.clientID = clientID
        self.secretFile = secretFile
        self.scope = scope
        self.audience = audience
    }

    /// The page of the issuer at which users log in.
    package func authorizationURL(for address: String) async throws(IssuerError) -> String {
        try await withClient(for: address) { client throws(IssuerError) in
            _ = try client.discovery.endpoint("token_endpoint")
            return try client.discovery.endpoint("authorization_endpoint")
        }
    }

    /// Makes a request for a browser once it is the turn of its address.
    package func withClient<Value>(
        for address: String, _ request: (OAuthClient) async throws(IssuerError) -> Value
    ) async throws(IssuerError) -> Value {
        let result: Result<Value, IssuerError>
        do throws(Fault) {
            result = try await ofAddress.run(for: address) { () async throws(Fault) in
                try await ofAll.run(for: "all addresses") { await perform(request) }
            }
        } catch {
            throw IssuerError(reason: error.message, isTemporary: true)
        }
        return try result.get()
    }

    private func perform<Value>(
        _ request: (OAuthClient) async throws(IssuerError) -> Value
    ) async -> Result<Value, IssuerError> {
        do throws(IssuerError) {
            return .success(try await request(client()))
        } catch {
            return .failure(error)
        }
    }

    private func client() async throws(IssuerError) -> OAuthClient {
        if let (client, end) = cached.withLock({ $0 }), .now < end { return client }
        let secret = secretFile.isEmpty ? nil : try await TokenFile.load(secretFile)
        let client = try await OAuthClient(of: issuer, id: clientID, secret: secret)
        cached.withLock { $0 = (client, .now + Self.discoveryAgeMax) }
        return client
    }
}
