// SPDX-License-Identifier: Apache-2.0

internal import HTTPTypes

/// Headers that the library has no names for.
extension HTTPField.Name {
    /// Shows that a request does not come from another site's page, which cannot send it.
    static let cordwood = known("X-Cordwood")
    /// Has the value `token` if the browser is not to prompt for a password.
    static let cordwoodLogin = known("X-Cordwood-Login")
    /// Has the value `no` on streams, which nginx would otherwise hold back in its buffers.
    static let accelBuffering = known("X-Accel-Buffering")
    static let lastEventID = known("Last-Event-ID")
    static let referrerPolicy = known("Referrer-Policy")
    static let secFetchSite = known("Sec-Fetch-Site")

    private static func known(_ name: String) -> HTTPField.Name {
        guard let name = HTTPField.Name(name) else {
            preconditionFailure("\(name) is a header's name")
        }
        return name
    }
}
