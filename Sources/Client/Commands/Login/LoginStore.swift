// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults
internal import Foundation
internal import Issuers
internal import PosixDisk
internal import Synchronization
internal import Tokens

/// The result of `cordwood login` for one context, its servers and its certificate.
///
/// All logins are in `tokens.json` beside `client.yaml`, with mode 0600. A command for other servers
/// does not find this one, so a token goes only where it was meant to.
struct LoginStore: Sendable {
    struct Login: Codable, Sendable {
        let registration: ClientRegistration
        let token: String
        let refreshToken: String?
        /// The time to get another token, and the token's `exp`, in milliseconds.
        let renewal: Int64
        let end: Int64

        init(_ grant: OAuthClient.Grant, _ registration: ClientRegistration, at now: Timestamp) {
            (self.registration, token, refreshToken) = (
                registration, grant.token, grant.refreshToken
            )
            // A grant's token was parsed before.
            end = (try? WebToken(grant.token))?.time("exp") ?? 0
            renewal = end - max(0, end - now.rawValue) / 5
        }
    }

    let servers: String
    private let key: String
    private let folder: URL
    private let now: @Sendable () -> Timestamp

    /// A store; `nil` if the environment does not tell where its file belongs.
    init?(context: String, servers: [String], certificate: String?, in session: Session) {
        guard let path = ClientFile.path(in: session) else { return nil }
        self.servers = servers.sorted().joined(separator: ",")
        key = [context, self.servers, certificate].compactMap(\.self).joined(separator: " ")
        folder = URL(fileURLWithPath: path).deletingLastPathComponent()
        now = session.now
    }

    var login: Login? { logins[key] }

    /// The source of the login's tokens; `nil` without a login.
    var provider: TokenProvider? {
        guard login != nil else { return nil }
        // The client asks again only if its token expires soon, or was refused.
        let previous = Mutex<String?>(nil)
        return TokenProvider {
            let token = try await token(after: previous.withLock { $0 })
            previous.withLock { $0 = token }
            return token
        }
    }

    /// Stores a login, or removes it.
    func save(_ login: Login?) async throws { try await locked { try write(login) } }

    private var path: String { folder.path + "/tokens.json" }

    private var logins: [String: Login] {
        // A damaged file has no logins, and the next one replaces it.
        FileManager.default.contents(atPath: path)
            .flatMap { try? JSONDecoder().decode([String: Login].self, from: $0) } ?? [:]
    }

    private func token(after previous: String?) async throws -> String {
        let isFresh = { (login: Login) in now().rawValue < login.renewal && login.token != previous
        }
        if let login, isFresh(login) { return login.token }
        // Issuers end a session whose refresh token is used twice, as by two commands at once.
        return try await locked {
            guard let login else { throw Self.ended("was removed") }
            guard !isFresh(login) else { return login.token }
            var failure = Self.ended("has expired")
            do {
                if let grant = try await login.registration.renew(login.refreshToken) {
                    try write(Login(grant, login.registration, at: now()))
                    return grant.token
                }
            } catch let error as IssuerError {
                failure = Self.ended("cannot be renewed: \(error.reason)", error.isTemporary)
            }
            guard now().rawValue < login.end else { throw failure }
            return login.token
        }
    }

    private static func ended(_ reason: String, _ isTemporary: Bool = false) -> CordwoodError {
        CordwoodError(
            isTemporary ? .unreachable : .notAuthenticated, "the login \(reason)",
            hint: isTemporary
                ? "Try again when the issuer responds." : "Run cordwood login, or cordwood logout.")
    }

    private func write(_ login: Login?) throws {
        var logins = logins
        logins[key] = login
        try AtomicFile.write(Array(JSONEncoder().encode(logins)), to: path, isPrivate: true)
    }

    /// Runs a change while no other command makes one.
    private func locked<Value>(_ change: () async throws -> Value) async throws -> Value {
        try PosixFileSystem().createDirectory(folder.deletingLastPathComponent().path)
        // If these fail, so does the write, which says why.
        mkdir(folder.path, 0o700)
        let descriptor = open(folder.path, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        // A blocking call could not be cancelled. The holder's requests have a time limit.
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            try await Task.sleep(for: .milliseconds(20))
        }
        return try await change()
    }
}
