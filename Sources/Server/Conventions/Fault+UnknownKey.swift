// SPDX-License-Identifier: Apache-2.0

package import Faults

extension Fault {
    /// The fault for a key that does not exist.
    ///
    /// - Parameters:
    ///   - name: The key.
    ///   - source: The place of the key, for the message.
    ///   - names: The valid keys, of which the hint suggests the nearest.
    ///   - hint: A better hint than the nearest key, if the caller knows one.
    package static func unknownKey(
        _ name: String, in source: String, among names: [String], hint: String?
    ) -> Fault {
        Fault(
            .unknownKey, "\(source): unknown key \(name)",
            hint: hint ?? NearestName.find(name, among: names).map { "Did you mean \($0)?" })
    }
}
