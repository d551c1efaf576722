// SPDX-License-Identifier: Apache-2.0

package import Faults

extension Fault {
    /// The fields of the fault in the server's log; `hint` is absent if no action is known.
    package var logFields: [String: String] {
        var fields = ["error": message, "err_code": code.text]
        fields["hint"] = advice
        return fields
    }
}
