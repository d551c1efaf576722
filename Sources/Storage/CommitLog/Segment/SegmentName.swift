// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The names of a segment's files: the base offset in 20 digits, so that names sort by offset.
enum SegmentName {
    static let storeSuffix = ".store"
    static let indexSuffix = ".index"
    static let timeIndexSuffix = ".timeindex"
    static let checkpoint = "checkpoint"
    /// An empty file that says that the log contradicts another replica's.
    static let conflict = "conflict"
    /// The temporary name of a new checkpoint file.
    static let newCheckpoint = "checkpoint.new"
    /// The temporary name of a store that replaces another one.
    static let rewritten = "rewrite.new"
    /// The temporary name of a store that compaction is writing.
    static let cleaning = "clean.new"
    /// The temporary name of a store that is being downloaded.
    static let downloading = "download.new"

    static func store(_ base: Offset) -> String { digits(base) + storeSuffix }
    static func index(_ base: Offset) -> String { digits(base) + indexSuffix }
    static func timeIndex(_ base: Offset) -> String { digits(base) + timeIndexSuffix }

    private static func digits(_ base: Offset) -> String {
        let digits = String(base.rawValue)
        return String(repeating: "0", count: max(0, 20 - digits.count)) + digits
    }

    /// Parses the base offset from a file name; `nil` if the name has another form.
    static func base(of name: String, suffix: String) -> Offset? {
        guard name.hasSuffix(suffix) else { return nil }
        let digits = name.dropLast(suffix.count)
        guard digits.utf8.count == 20, digits.utf8.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }),
            let value = Int64(digits)
        else { return nil }
        return Offset(value)
    }
}
