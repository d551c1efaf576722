// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
public import Callers
public import Faults
internal import Meters

/// Authenticates clients of the gRPC and admin ports by HTTP Basic (RFC 7617).
///
/// Any thread may call.
public struct PasswordLogin: Sendable {
    /// The protocol of a login, as metrics name it.
    public enum Service: String, Sendable {
        case grpc
        case http

        /// The name of the login in the audit.
        fileprivate var request: String { self == .grpc ? "GrpcLogin" : "HttpLogin" }
    }

    /// Checks a password off the event loops, and takes as long for an unknown user.
    public typealias Verify = @Sendable (_ password: String, _ user: String) async -> Bool

    /// The delay of a refusal, which slows down guessing.
    private static let refusalDelay = Duration.milliseconds(100)
    private static let scheme = Array("basic ".utf8)

    private let broker: GuardedBroker
    private let verify: Verify
    /// One HTTP/2 connection can have hundreds of passwords checked at once.
    private let checks = AddressLimiter(runningMax: 1, waitingMax: 1024)

    /// Logins with the users of a broker.
    public init(broker: GuardedBroker, verify: @escaping Verify) {
        self.broker = broker
        self.verify = verify
    }

    /// Whether the value of an `Authorization` header has the scheme Basic.
    public static func isBasic(_ header: String) -> Bool {
        header.utf8.prefix(scheme.count).elementsEqual(scheme) { $0 | 0x20 == $1 }
    }

    /// Whether the value of an `Authorization` header has neither a user nor a password.
    ///
    /// Some clients of schema registries send such a header when they have no credentials: Python's
    /// with a colon, and Go's with the scheme alone.
    package static func isEmpty(_ header: String) -> Bool {
        if header.split(separator: " ").map({ $0.lowercased() }) == ["basic"] { return true }
        return decode(header).map { $0.user.isEmpty && $0.password.isEmpty } ?? false
    }

    /// Checks the value of an `Authorization` header, and records a failure.
    ///
    /// - Parameters:
    ///   - connection: The caller behind the connection. Its certificate still limits the login's time.
    ///   - isEncrypted: Whether the connection uses TLS.
    /// - Throws: ``Faults/ErrorCode/notAuthenticated``, ``Faults/ErrorCode/overloaded``.
    public func logIn(
        _ header: String, over connection: Caller, isEncrypted: Bool, _ service: Service
    ) async throws(Fault) -> Caller {
        let login = Self.decode(header)
        guard isEncrypted || connection.isOnThisMachine else {
            let reason = "passwords are accepted only over TLS or from the server's own machine"
            throw await refuse(login?.user, over: connection, service, reason, telling: reason)
        }
        guard let (user, password) = login else {
            let reason = "the Authorization header is not valid HTTP Basic"
            throw await refuse(nil, over: connection, service, reason, telling: reason)
        }
        let (credential, isRight) = try await checks.run(for: connection.host) {
            () async throws(Fault) -> (ScramCredential?, Bool) in
            // Read first, so that a change during the check revokes the login.
            let credential = broker.credential(of: user)
            return (credential, await verify(password, user))
        }
        let caller = Caller(
            principal: Principal(name: user, proof: .password), host: connection.host,
            validUntil: connection.validUntil, key: connection.key, credential: credential)
        guard isRight, credential != nil, !broker.isRevoked(caller) else {
            throw await refuse(
                user, over: connection, service,
                credential == nil ? "unknown user for SCRAM-SHA-256" : "wrong password",
                telling: "invalid user name or password")
        }
        return caller
    }

    private static func decode(_ header: String) -> (user: String, password: String)? {
        let token = header.utf8.dropFirst(scheme.count).drop { $0 == UInt8(ascii: " ") }
        guard isBasic(header), let bytes = Base64.decode(String(decoding: token, as: UTF8.self)),
            let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        return (
            String(decoding: bytes[..<colon], as: UTF8.self),
            String(decoding: bytes[(colon + 1)...], as: UTF8.self)
        )
    }

    /// Records a failure, and returns the client's error after the delay.
    ///
    /// - Parameter reason: For operators; unlike the client, they may know which users exist.
    private func refuse(
        _ user: String?, over connection: Caller, _ service: Service, _ reason: String,
        telling message: String
    ) async -> Fault {
        broker.meters.countLoginFailure(of: service.rawValue)
        let name = user.map { " of \(String(decoding: $0.utf8.prefix(256), as: UTF8.self))" } ?? ""
        broker.clients.noteRefusal(
            of: connection, because: "the \(service.rawValue) login\(name) failed: \(reason)")
        broker.auditFailedLogin(of: user, from: connection.host, request: service.request)
        // A cancelled request is refused all the same.
        try? await Task.sleep(for: Self.refusalDelay)
        return Fault(.notAuthenticated, message)
    }
}

extension Fault {
    /// The error of a request without credentials, where they are required.
    public static var authenticationRequired: Fault {
        Fault(
            .notAuthenticated, "authentication required",
            hint:
                "Present a certificate, a user with its password, or a token: see docs/guides/security.md."
        )
    }
}
