// SPDX-License-Identifier: Apache-2.0

/// Words of commands that a message suggests.
package enum ShellWord {
    /// A text as one word for a shell, in quotes if it needs them.
    ///
    /// Characters that could control a terminal need `$'…'`, which bash, ksh and zsh know.
    package static func quoted(_ word: String) -> String {
        let isPlain = word.utf8.allSatisfy { byte in
            UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20
                || UInt8(ascii: ",")...UInt8(ascii: ":") ~= byte || "_=@+".utf8.contains(byte)
        }
        guard !isPlain || word.isEmpty else { return word }
        let isHarmful = word.unicodeScalars.contains(where: \.isHarmful)
        var text = isHarmful ? "$'" : "'"
        for scalar in word.unicodeScalars {
            if scalar.isHarmful || isHarmful && (scalar == "'" || scalar == "\\") {
                for byte in scalar.utf8 { text += #"\x"# + Hexadecimal.text(byte, digits: 2) }
            } else {
                text += scalar == "'" ? #"'\''"# : String(scalar)
            }
        }
        return text + "'"
    }
}
