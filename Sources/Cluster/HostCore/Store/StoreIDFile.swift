// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults

/// The content of `store.id`: the data directory's id and its feature level.
///
/// The file has one of two formats, with one field a line:
///
/// - Version 1: `cordwood-store-1`, and the 32 digits of the id.
/// - Version 2: `cordwood-store-2`, the 32 digits of the id, and the feature level, which is 4 or
///   more.
///
/// Releases that support only feature level 3 or lower refuse to start with version 2. This keeps
/// them from mistaking newer file formats for damage.
struct StoreIDFile {
    var id: StoreID
    /// The highest feature level whose file formats the directory may contain.
    var featureLevel = StoreIDFile.firstFormatLevel

    static let fileName = "store.id"
    /// The feature level that version 1 of the file implies, since that version has no line for the
    /// level.
    ///
    /// The file is written in version 2 only if the feature level is higher than this level.
    static let firstFormatLevel = ClusterState.accessLevel
    private static let firstHeader = "cordwood-store-1"
    private static let secondHeader = "cordwood-store-2"

    var lines: [String] {
        featureLevel > Self.firstFormatLevel
            ? [Self.secondHeader, id.text, "\(featureLevel)"] : [Self.firstHeader, id.text]
    }

    /// Throws if a newer release has raised the directory's feature level beyond what this release
    /// supports.
    func requireKnownLevel(in path: String) throws(Fault) {
        guard featureLevel > ClusterState.knownLevel else { return }
        throw Fault(
            .unsupportedFormat,
            "\(path) is at feature level \(featureLevel), but this release supports only "
                + "\(ClusterState.knownLevel)",
            hint: "Start the newer release. A feature level cannot be lowered. If no newer release "
                + "has run here, store.id is damaged: remove it, and run cordwood debug repair DIR")
    }
}

extension StoreIDFile {
    /// Reads the lines of a file; `nil` if they are invalid.
    init?(_ lines: [Substring]) {
        guard lines.count >= 2, let id = StoreID(text: String(lines[1])) else { return nil }
        self.init(id: id)
        if lines[0] == Self.firstHeader, lines.count == 2 { return }
        guard lines[0] == Self.secondHeader, lines.count == 3, let level = UInt16(lines[2]) else {
            return nil
        }
        featureLevel = level
    }
}
