// SPDX-License-Identifier: Apache-2.0

public import Disk

/// Why a journal cannot be opened.
public enum HardStateError: Error, Sendable, Equatable {
    case file(FileError)
    /// A record that was synced is damaged or missing: the replica may have voted and cannot know
    /// for whom.
    case promiseLost(path: String, record: UInt64)
    case unsupportedFormat(path: String, version: Int)
}

extension HardStateError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .file(let error): "\(error)"
        case .promiseLost(let path, let record):
            "\(path) is damaged at record \(record): votes that other servers rely on may be lost"
        case .unsupportedFormat(let path, let version):
            "\(path) has format version \(version), which is newer than this release supports"
        }
    }
}
