// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import CordwoodClient

extension Timestamp {
    /// The time as in RFC 3339, such as `2026-01-31T10:00:00.000Z`.
    package var text: String { TimeText.text(milliseconds: rawValue) }

    /// Parses text such as `2026-01-31`, `2026-01-31T10:00:00.250+02:00` or `1769853600`.
    ///
    /// ``EpochTime`` describes the numbers.
    init?(text: String) {
        guard let milliseconds = TimeText.milliseconds(text) ?? EpochTime.milliseconds(text) else {
            return nil
        }
        self.init(milliseconds: milliseconds)
    }
}
