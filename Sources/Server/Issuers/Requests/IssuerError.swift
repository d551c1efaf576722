// SPDX-License-Identifier: Apache-2.0

/// A request to an issuer that failed.
package struct IssuerError: Error, Equatable {
    package var reason: String
    /// Whether the same request may succeed later; otherwise a setting or a grant is wrong.
    package var isTemporary = false
    /// The issuer's `error`, such as `invalid_grant` (RFC 6749, section 5.2).
    package var code: String?
}
