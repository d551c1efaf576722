// SPDX-License-Identifier: Apache-2.0

package import Disk

/// The reason why records of a write-ahead log cannot be replayed.
package enum WALError: Error, Sendable, Equatable, CustomStringConvertible {
    case file(FileError)
    /// Acknowledged records may be lost.
    case damaged(path: String, reason: String)
    case unsupportedFormat(path: String, version: Int)

    package var description: String {
        switch self {
        case .file(let error): error.description
        case .damaged(let path, let reason): "\(path) \(reason)"
        case .unsupportedFormat(let path, let version):
            "\(path) has format version \(version), which this release does not support"
        }
    }

    /// Runs file calls, and converts their error.
    package static func wrapping<Value>(_ body: () throws(FileError) -> Value) throws(WALError)
        -> Value
    {
        do throws(FileError) {
            return try body()
        } catch {
            throw .file(error)
        }
    }
}
