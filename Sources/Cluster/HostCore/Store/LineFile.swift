// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Faults

/// A small text file in a data directory, which is replaced atomically.
struct LineFile {
    private let path: String
    private let directory: String
    private let fileSystem: any FileSystem

    /// The most bytes that are read; enough for the largest file, `cluster.lost` with 10,000 servers.
    private static let sizeMax = 128 << 10

    init(_ name: String, in directory: String, on fileSystem: any FileSystem) {
        path = directory + "/" + name
        self.directory = directory
        self.fileSystem = fileSystem
    }

    /// Reads the file and parses its lines; `nil` if there is no such file.
    ///
    /// - Parameter parse: Returns `nil` for invalid lines.
    func read<Value>(as parse: ([Substring]) -> Value?) throws(Fault) -> Value? {
        guard let lines = try readLines() else { return nil }
        guard let value = parse(lines) else {
            throw Fault(.dataDirectoryUnusable, "\(path) is damaged", hint: StoreCheck.remedy)
        }
        return value
    }

    /// Reads the lines; `nil` if there is no such file.
    func readLines() throws(Fault) -> [Substring]? {
        do throws(FileError) {
            guard let status = try fileSystem.status(of: path) else { return nil }
            let bytes = try fileSystem.open(path, .read)
                .bytes(at: 0, count: min(Self.sizeMax, Int(clamping: status.size)))
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        } catch {
            throw Fault(error.isShortage ? .overloaded : .dataDirectoryUnusable, error.description)
        }
    }

    /// Replaces the file, durably.
    ///
    /// A server must be able to start on a full disk, so this releases reserved space if it needs
    /// it.
    func write(_ lines: [String]) throws(FileError) {
        let bytes = Array((lines.joined(separator: "\n") + "\n").utf8)
        try StartReserve(in: directory, on: fileSystem).makingRoom { () throws(FileError) in
            try replace(by: bytes)
        }
    }

    /// Writes a temporary file and renames it, so that readers never see a partial file.
    private func replace(by bytes: [UInt8]) throws(FileError) {
        let temporary = path + ".new"
        if try fileSystem.status(of: temporary) != nil { try fileSystem.remove(temporary) }
        let new = try fileSystem.open(temporary, .create)
        try new.write(bytes, at: 0)
        try new.sync()
        try fileSystem.rename(temporary, to: path)
        try fileSystem.syncDirectory(directory)
    }
}
