// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults
internal import Foundation

/// The user that a command logs in as, and the source of its password.
struct ClientLogin {
    /// The most bytes of a password, as in `cordwood user add`.
    private static let sizeMax = 1024

    private(set) var user: String?
    private var passwordFile: String?
    private var password: String?

    /// The values of one source; an empty one counts as none.
    init(user: String? = nil, passwordFile: String? = nil, password: String? = nil) {
        func named(_ text: String?) -> String? { text == "" ? nil : text }
        self.user = named(user)
        self.passwordFile = named(passwordFile)
        self.password = named(password)
    }

    /// Takes from a later source what this one does not name, but never the password of another user.
    mutating func complete(with other: Self) {
        user = user ?? other.user
        guard passwordFile == nil, password == nil, other.user == nil || other.user == user else {
            return
        }
        (passwordFile, password) = (other.passwordFile, other.password)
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
