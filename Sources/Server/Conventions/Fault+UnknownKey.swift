// SPDX-License-Identifier: Apache-2.0

package import Faults

extension Fault {
    /// The fault for a key that does not exist, with the nearest valid name as its hint.
    package static func unknownKey(_ name: String, in source: String, among names: [String])
        -> Fault
    {
        Fault(
            .unknownKey, "\(source): unknown key \(name)",
            hint: NearestName.find(name, among: names).map { "Did you mean \($0)?" })
    }
}
