// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import CordwoodClient

extension Timestamp {
    /// The time as in RFC 3339, such as `2026-01-31T10:00:00.000Z`.
    package var text: String { TimeText.text(milliseconds: rawValue) }

    /// Parses text such as `2026-01-31` or `2026-01-31T10:00:00.250+02:00`.
    init?(text: String) {
        guard let milliseconds = TimeText.milliseconds(text) else { return nil }
        self.init(milliseconds: milliseconds)
    }
}
