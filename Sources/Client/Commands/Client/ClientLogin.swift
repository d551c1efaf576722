// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults
internal import Foundation
internal import Issuers

/// The way in which a command logs in: as a user with a password, or with a token.
struct ClientLogin {
    /// The most bytes of a password, as in `cordwood user add`.
    private static let sizeMax = 1024

    private(set) var user: String?
    private var passwordFile: String?
    private var password: String?
    private var tokenFile: String?
    private var token: String?

    private var hasToken: Bool { tokenFile != nil || token != nil }

    /// Whether a user or a token is given.
    var isNamed: Bool { user != nil || hasToken }

    /// The values of one source; an empty one counts as none.
    init(
        user: String? = nil, passwordFile: String? = nil, password: String? = nil,
        tokenFile: String? = nil, token: String? = nil
    ) {
        func named(_ text: String?) -> String? { text == "" ? nil : text }
        self.user = named(user)
        self.passwordFile = named(passwordFile)
        self.password = named(password)
        self.tokenFile = named(tokenFile)
        self.token = named(token)
    }

    /// Takes from a later source what this one does not name, but never the password of another user.
    mutating func complete(with other: Self) {
        guard !hasToken else { return }
        if user == nil { (tokenFile, token) = (other.tokenFile, other.token) }
        user = user ?? other.user
        guard passwordFile == nil, password == nil, other.user == nil || other.user == user else {
            return
        }
        (passwordFile, password) = (other.passwordFile, other.password)
    }

    /// The source of the token; `nil` without one.
    func tokenProvider() throws(Fault) -> TokenProvider? {
        guard user == nil || !hasToken else {
            throw Fault(
                .invalidUsage, "both a user and a token were specified", hint: "Remove one of them."
            )
        }
        if let token, tokenFile == nil {
            guard let token = TokenFile.token(in: token.utf8) else {
                throw Fault(.invalidUsage, "CORDWOOD_CLIENT_TOKEN is not a token of up to 16 KiB")
            }
            return TokenProvider { token }
        }
        guard let tokenFile else { return nil }
        var status = stat()
        if stat(tokenFile, &status) == 0, status.st_mode & S_IFMT == S_IFIFO {
            // A pipe can be read only once.
            do throws(IssuerError) {
                let token = try TokenFile.read(tokenFile)
                return TokenProvider { token }
            } catch {
                throw Fault(.inputUnreadable, error.reason)
            }
        }
        return TokenProvider {
            do throws(IssuerError) {
                return try await TokenFile.load(tokenFile)
            } catch {
                throw CordwoodError(
                    .init(rawValue: ErrorCode.inputUnreadable.rawValue), error.reason)
            }
        }
    }

    /// Reads the password; `nil` without a user.
    func credentials() throws(Fault) -> CordwoodClient.Configuration.Credentials? {
        guard let user else {
            guard passwordFile != nil || password != nil else { return nil }
            throw Fault(
                .invalidUsage, "a password was specified without a user",
                hint: "Specify the user with --auth-user or CORDWOOD_CLIENT_USER.")
        }
        if let passwordFile { return .init(user: user, password: try Self.read(passwordFile)) }
        guard let password else {
            throw Fault(
                .invalidUsage, "no password specified for user \(user)",
                hint: "Use --auth-password-file, or set CORDWOOD_CLIENT_PASSWORD.")
        }
        return .init(user: user, password: password)
    }

    private static func read(_ path: String) throws(Fault) -> String {
        guard let file = fopen(path, "re") else { throw unreadable(path) }
        defer { fclose(file) }
        // Room for the end of the line, and for a byte too many.
        var bytes = [UInt8](repeating: 0, count: sizeMax + 3)
        let count = fread(&bytes, 1, sizeMax + 3, file)
        guard ferror(file) == 0 else { throw unreadable(path) }
        var password = bytes[..<count]
        // The end of the line belongs to the file.
        if password.last == 0x0a { password.removeLast() }
        if password.last == 0x0d { password.removeLast() }
        guard (1...sizeMax).contains(password.count),
            let text = String(validating: password, as: UTF8.self)
        else {
            throw Fault(
                .inputUnreadable,
                "\(path) must contain a password of 1 to \(sizeMax) bytes in UTF-8")
        }
        return text
    }

    private static func unreadable(_ path: String) -> Fault {
        let reason = String(cString: strerror(errno))
        return Fault(.inputUnreadable, "cannot read the password file \(path): \(reason)")
    }
}
