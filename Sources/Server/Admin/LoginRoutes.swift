// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import Issuers
internal import NIOCore
internal import Records
internal import Tokens

/// The paths by which the console logs in at an issuer; they are not part of the API.
///
///     GET  /login          the issuer's name, if there is one
///     POST /login/start    where the browser goes
///     POST /login/token    a token for an authorization code or a refresh token
struct LoginRoutes: Sendable {
    private static let bodyBytesMax = 32 << 10

    private let login: ConsoleLogin
    private let tokens: TokenLogin
    private let broker: GuardedBroker

    static func add(to router: Router<AdminContext>, _ parts: AdminParts) {
        router.get("/login") { _, _ in response(["issuer": .text(parts.consoleLogin?.issuer.name)])
        }
        guard let login = parts.consoleLogin, let tokens = parts.broker.tokenLogin(for: .http)
        else { return }
        let routes = Self(login: login, tokens: tokens, broker: parts.broker)
        router.post("/login/start") { _, context in
            try await routes.answer(context) { try await routes.start(context) }
        }
        router.post("/login/token") { request, context in
            try await routes.answer(context) { try await routes.token(request, context) }
        }
    }

    private func answer(
        _ context: AdminContext, _ body: () async throws -> Response
    ) async throws -> Response {
        do {
            try tokens.checkPrivacy(of: context.caller, isEncrypted: context.isEncrypted)
            return try await body()
        } catch let refusal as TokenRefusal {
            throw HTTPFault(refusal)
        } catch let error as IssuerError {
            let refusal = TokenRefusal(error.reason, error.isTemporary ? .undecided : .invalid)
            var answer = HTTPFault(tokens.record(refusal, of: context.caller))
            answer.fault.message =
                error.isTemporary
                ? "the issuer is not available" : "the issuer did not grant a usable token"
            throw answer
        }
    }

    private func start(_ context: AdminContext) async throws -> Response {
        Self.response([
            "url": .string(try await login.authorizationURL(for: context.caller.host)),
            "client_id": .string(login.clientID), "scope": .string(login.scope),
            "audience": login.audience.isEmpty ? nil : JSON.string(login.audience),
        ])
    }

    private func token(_ request: Request, _ context: AdminContext) async throws -> Response {
        let bytes = Array(buffer: try await request.body.collect(upTo: Self.bodyBytesMax))
        // The parser's error could quote a token.
        let body = (try? JSONParser(bytes, valuesMax: 16).document()) ?? .null
        let grant: OAuthClient.Grant
        if let token = body["refresh_token"]?.asString {
            grant = try await login.withClient(for: context.caller.host) {
                client throws(IssuerError) in try await client.refresh(token)
            }
        } else if let code = body["code"]?.asString, let verifier = body["verifier"]?.asString,
            let uri = body["redirect_uri"]?.asString, !verifier.isEmpty
        {
            grant = try await login.withClient(for: context.caller.host) {
                client throws(IssuerError) in
                try await client.exchange(code: code, verifier: verifier, redirectURI: uri)
            }
        } else {
            throw Fault(
                .invalidArgument, "expected refresh_token, or code, verifier and redirect_uri")
        }
        // The browser's clock may be wrong.
        let lifetime = (try WebToken(grant.token).time("exp") ?? 0) - broker.time.rawValue
        return Self.response([
            "token": .string(grant.token), "refresh_token": .text(grant.refreshToken),
            "lifetime_ms": .number(lifetime),
        ])
    }

    private static func response(_ members: KeyValuePairs<String, JSON?>) -> Response {
        .json(Array(JSON.members(members).text.utf8))
    }
}
