// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Encryption
internal import Faults
internal import GRPCCore
internal import HTTPTypes
internal import Hummingbird
internal import NIOCore
internal import Records
internal import Tokens

/// Finds out who asks: by a certificate, a name and a password (Basic), or a token (Bearer).
struct Identity: RouterMiddleware {
    let hasTLS: Bool
    let broker: GuardedBroker
    let login: PasswordLogin

    func handle(
        _ request: Request, context: AdminContext,
        next: @concurrent (Request, AdminContext) async throws -> Response
    ) async throws -> Response {
        // Probes pass under any `Host`, so a foreign page could use them to try passwords.
        if Probes.isPublic(request) { return try await next(request, context) }
        var context = context
        // With `tls.mode: optional` the port has connections of both kinds.
        let (isEncrypted, owner) = hasTLS ? try await handshake(of: context.channel) : (false, nil)
        if let owner {
            let caller = Caller(
                principal: Principal(name: owner.name, proof: .certificate),
                host: context.caller.host,
                validUntil: Timestamp(milliseconds: Int64(clamping: owner.validUntil) * 1000))
            // A connection can outlast its certificate.
            if !broker.hasEnded(caller) { context.caller = caller }
        }
        let isPrivate = isEncrypted || context.caller.isOnThisMachine
        context.isEncrypted = isEncrypted
        if let bearer = request.bearer, let tokens = broker.tokenLogin(for: .http) {
            do throws(TokenRefusal) {
                context.caller = try await tokens.logIn(
                    bearer, over: context.caller, isEncrypted: isEncrypted)
            } catch {
                throw HTTPFault(error)
            }
        } else if let header = request.headers[.authorization], !PasswordLogin.isEmpty(header) {
            do throws(Fault) {
                context.caller = try await login.logIn(
                    header, over: context.caller, isEncrypted: isEncrypted, .http)
            } catch {
                if error.code == .overloaded { throw HTTPFault(.tooManyRequests, error) }
                throw HTTPFault(isPrivate ? .unauthorized : .forbidden, error)
            }
        }
        do {
            return try await next(request, context)
        } catch  where context.caller.principal.proof == .nothing && Self.isDenial(error) {
            var response = ErrorResponse.make(of: HTTPFault(.unauthorized, .authenticationRequired))
            // The challenge makes a browser ask for a password, and send it over this connection.
            if !isPrivate { response.headers[.wwwAuthenticate] = nil }
            return response
        }
    }

    private func handshake(of channel: any Channel) async throws -> (Bool, CertificateOwner?) {
        try await channel.eventLoop.submit {
            let pipeline = channel.pipeline.syncOperations
            return (pipeline.tlsVersion != nil, CertificateOwner(of: pipeline))
        }.get()
    }

    private static func isDenial(_ error: any Error) -> Bool {
        (error as? Fault)?.code == .accessDenied || (error as? RPCError)?.code == .permissionDenied
            || (error as? HTTPFault)?.fault.code == .notAuthenticated
    }
}

extension Request {
    fileprivate var bearer: BearerMessage? {
        headers[.authorization].flatMap(BearerMessage.init(header:))
    }

    /// Replaces the challenge for a password if the client uses tokens (RFC 6750, section 3).
    func adaptChallenge(of response: inout Response) {
        guard response.status == .unauthorized, bearer != nil || headers[.cordwoodLogin] == "token"
        else { return }
        response.headers[.wwwAuthenticate] =
            #"Bearer realm="Cordwood""# + (bearer == nil ? "" : #", error="invalid_token""#)
    }
}

/// Refuses anonymous requests while the port requires authentication, whatever the access rules say.
struct AuthenticationGate: RouterMiddleware {
    let isRequired: @Sendable () -> Bool

    func handle(
        _ request: Request, context: AdminContext,
        next: @concurrent (Request, AdminContext) async throws -> Response
    ) async throws -> Response {
        if isRequired() { try context.requireAuthentication() }
        return try await next(request, context)
    }
}
