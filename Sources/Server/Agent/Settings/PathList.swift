// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// Recognizes several paths, such as Kafka's `/a,/b`, in a setting that takes one.
///
/// A file name may contain any separator, so a name that exists is accepted.
enum PathList {
    /// Refuses a list, unless the file or directory with the separator in its name exists.
    static func refuse(_ path: String) throws(SettingDefinition.Mismatch) {
        let names = path.split(separator: "/", omittingEmptySubsequences: false)
        let last = names.indices.last { index in
            names[index].contains(",") || index < names.count - 1 && endsInSeparator(names[index])
        }
        guard let last else { return }
        let prefix = names[...last].joined(separator: "/")
        guard access(prefix, F_OK) != 0, errno == ENOENT else { return }
        throw SettingDefinition.Mismatch(
            expected: "one local path, not a list. To use '\(prefix)' as it is, create it first")
    }

    /// The warning for a list that an earlier release has turned into nested directories.
    static func warnings(forDataDirectory path: String) -> [String] {
        guard path.split(separator: "/").dropLast().contains(where: endsInSeparator) else {
            return []
        }
        return ["data_dir is '\(path)', which is one directory, not a list."]
    }

    private static func endsInSeparator(_ name: Substring) -> Bool {
        name.last.map { ",;: ".contains($0) } ?? false
    }
}
