// SPDX-License-Identifier: Apache-2.0

/// The message of PLAIN: a name and a password (RFC 4616).
///
///     [user to act as] 0x00 user 0x00 password
public struct PlainMessage: Sendable {
    public let user: String
    public let password: [UInt8]

    /// Decodes a message.
    public init(_ message: [UInt8]) throws(SaslFailure) {
        let fields = message.split(separator: 0, maxSplits: 3, omittingEmptySubsequences: false)
        guard fields.count == 3, !fields[1].isEmpty, !fields[2].isEmpty,
            let user = String(validating: fields[1], as: UTF8.self)
        else {
            throw .malformed(expected: "a user name and a password, each preceded by a NUL byte")
        }
        guard fields[0].isEmpty || fields[0] == fields[1] else { throw .otherIdentity }
        self.user = user
        password = Array(fields[2])
    }
}
