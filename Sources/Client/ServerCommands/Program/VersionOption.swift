// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults

/// Recognizes a `--version` that means something other than the version of the program.
///
/// The parser accepts the option after every command, and would print the program's version with
/// exit status 0 instead of running the command.
enum VersionOption {
    private static let name = "--version"

    /// The fault for a `--version` with a value, or with a subject; `nil` for any other use.
    ///
    /// - Parameters:
    ///   - path: The words of the command, beginning with `cordwood`.
    ///   - arguments: The arguments after these words.
    static func misuse(after path: [String], in arguments: [String]) -> Fault? {
        let found = arguments.firstIndex { $0 == name || $0.hasPrefix("\(name)=") }
        guard path.count > 1, let index = found else { return nil }
        var others = arguments
        let option = others.remove(at: index)
        var value = option == name ? nil : String(option.dropFirst(name.count + 1))
        if value == nil, index < others.count, !others[index].hasPrefix("-") {
            value = others.remove(at: index)
        }
        guard value != nil || path[1] == "schema" && !others.isEmpty else { return nil }
        return Fault(
            .invalidUsage, "--version prints the version of the program, and selects nothing",
            hint: hint(path, version: value, others))
    }

    /// The command line that does what the user meant.
    private static func hint(_ path: [String], version: String?, _ others: [String]) -> String {
        guard path[1] == "schema", ["show", "check", "delete"].contains(path[path.count - 1]) else {
            return "Omit --version."
        }
        guard let version, version == "latest" || Int32(version) != nil, let subject = others.first,
            !subject.hasPrefix("-")
        else { return (path + ["SUBJECT:VERSION"]).joined(separator: " ") }
        let words = path + ["\(subject):\(version)"] + others.dropFirst()
        return words.map { ShellWord.quoted($0) }.joined(separator: " ")
    }
}
