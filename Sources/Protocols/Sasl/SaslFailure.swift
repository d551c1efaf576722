// SPDX-License-Identifier: Apache-2.0

/// The reason why a login failed, for the server's log.
///
/// The client is not told, or a stranger could find out which users exist.
public enum SaslFailure: Error, Equatable, CustomStringConvertible {
    /// The message does not have this form.
    case malformed(expected: String)
    /// The client wants to act as another user than it logs in as.
    case otherIdentity
    /// The password is wrong, or the user does not exist.
    case wrongPassword

    public var description: String {
        switch self {
        case .malformed(let expected): "the message is not \(expected)"
        case .otherIdentity: "the authorization identity differs from the authenticated user"
        case .wrongPassword: "wrong password"
        }
    }
}
