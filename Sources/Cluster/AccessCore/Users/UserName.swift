// SPDX-License-Identifier: Apache-2.0

public import Faults

/// The rules for names of users with a password.
public enum UserName {
    /// The most bytes of a name.
    public static let sizeMax = 249

    /// Throws ``Faults/ErrorCode/invalidArgument`` unless a name has 1 to 249 bytes without control
    /// characters, `,` and `=`, and is not `*`.
    ///
    /// SCRAM escapes these two, and some clients do not. In rules, `*` is everybody.
    public static func check(_ name: String) throws(Fault) {
        guard (1...sizeMax).contains(name.utf8.count) else {
            throw Fault(
                .invalidArgument,
                "a user name must have 1 to \(sizeMax) bytes, not \(name.utf8.count)")
        }
        guard name != AccessRule.everybody else {
            throw Fault(.invalidArgument, "the user name * is reserved: it matches every user")
        }
        guard !name.hasControlCharacters, !name.utf8.contains(UInt8(ascii: ",")),
            !name.utf8.contains(UInt8(ascii: "="))
        else {
            throw Fault(
                .invalidArgument,
                "the user name \(quoted(name)) contains a comma, an equals sign or a control "
                    + "character"
            )
        }
    }
}
