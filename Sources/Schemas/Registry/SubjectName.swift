// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// The rules for the names of subjects.
package enum SubjectName {
    /// The name without the mark of the default context, which is the only one.
    package static func plain(_ name: String) -> String {
        name.hasPrefix(":.:") || name.hasPrefix(":*:") ? String(name.dropFirst(3)) : name
    }

    /// Whether a name begins with the mark of another context.
    package static func isInOtherContext(_ name: String) -> Bool { plain(name).hasPrefix(":.") }

    /// Throws unless a subject with this name can be stored.
    package static func check(_ name: String) throws(RegistryError) {
        guard (1...SchemaSubject.nameSizeMax).contains(name.utf8.count),
            !name.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f })
        else {
            throw RegistryError(
                .invalidSubject,
                "a subject has 1 to \(SchemaSubject.nameSizeMax) bytes, and no control characters")
        }
        guard !name.hasPrefix(":.") else {
            throw RegistryError(
                .invalidSubject, "contexts other than the default one are not supported")
        }
    }

    /// The topic whose access rules apply to a subject.
    package static func topic(of name: String) -> String {
        for suffix in ["-key", "-value"]
        where name.utf8.count > suffix.utf8.count
            && name.utf8.reversed().starts(with: suffix.utf8.reversed())
        {
            return String(decoding: name.utf8.dropLast(suffix.utf8.count), as: UTF8.self)
        }
        return name
    }
}

/// A version of a subject as a request names it.
package enum VersionName: Sendable, Equatable {
    case latest
    case number(Int32)

    /// Parses a positive number, or `latest` or -1.
    package init(_ text: String) throws(RegistryError) {
        if text.lowercased() == "latest" || text == "-1" {
            self = .latest
        } else if let number = Int32(text), number > 0 {
            self = .number(number)
        } else {
            throw RegistryError(
                .invalidVersion,
                "The specified version '\(text.prefix(50))' is not a valid version id; use a positive number or 'latest'"
            )
        }
    }
}
