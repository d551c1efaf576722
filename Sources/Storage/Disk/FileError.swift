// SPDX-License-Identifier: Apache-2.0

/// A failed file operation, with its path and the system's error number.
public struct FileError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The file operations, as named in messages.
    public enum Operation: String, Sendable {
        case createDirectory = "create directory"
        case list = "list"
        case status = "look up"
        case open = "open"
        case read = "read"
        case write = "write"
        case truncate = "truncate"
        case sync = "sync"
        case syncDirectory = "sync directory"
        case syncAll = "sync file system of"
        case remove = "remove"
        case rename = "rename"
        case space = "measure space at"
        case lock = "lock"
    }

    /// The causes that Cordwood handles differently.
    public enum Reason: Sendable, Equatable {
        case notFound
        case exists
        /// The disk or the quota is full; space may become available.
        case noSpace
        case permission
        /// The file system is mounted read-only.
        case readOnly
        /// The device failed: the data may be lost.
        case inputOutput
        /// The process, or the machine, has too many files open.
        case descriptors
        /// The system has not enough memory for the call.
        case memory
        /// The path refers to another file than the one that was opened.
        case replaced
        case other
    }

    /// The operation that failed.
    public var operation: Operation
    /// The path of the file.
    public var path: String
    /// The system's error number (`errno`).
    public var code: Int32
    /// The meaning of the error number.
    public var reason: Reason

    /// An error with these values.
    public init(_ operation: Operation, _ path: String, code: Int32, reason: Reason) {
        self.operation = operation
        self.path = path
        self.code = code
        self.reason = reason
    }

    /// Whether a shared resource ran out; such an error says nothing about the file.
    public var isShortage: Bool {
        switch reason {
        case .descriptors, .memory: true
        default: false
        }
    }

    /// Whether the same call can succeed later, after resources or disk space were freed.
    public var isPassing: Bool { isShortage || reason == .noSpace }

    /// A one-line message.
    public var description: String {
        let meaning =
            switch reason {
            case .notFound: "no such file or directory"
            case .exists: "already exists"
            case .noSpace: "no space left"
            case .permission: "permission denied"
            case .readOnly: "read-only file system"
            case .inputOutput: "input/output error"
            case .descriptors: "too many open files"
            case .memory: "out of memory"
            case .replaced: "it was removed or replaced"
            case .other: "failed"
            }
        let number = code == 0 ? "" : " (errno \(code))"
        return "cannot \(operation.rawValue) \(path): \(meaning)\(number)"
    }
}
