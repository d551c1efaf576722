// SPDX-License-Identifier: Apache-2.0

extension File {
    /// Reads up to `count` bytes from `position`; fewer at the end of the file.
    ///
    /// For headers and other small reads, since it allocates the result.
    public func bytes(at position: UInt64, count: Int) throws(FileError) -> [UInt8] {
        var result = Result<Int, FileError>.success(0)
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: count) { buffer, readCount in
            // The buffer may be larger than requested.
            let room = unsafe UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: count)
            result = Result { () throws(FileError) in try unsafe read(into: room, at: position) }
            if case .success(let count) = result { readCount = count }
        }
        return try result.map { _ in bytes }.get()
    }

    /// Writes an array at `position`.
    public func write(_ bytes: [UInt8], at position: UInt64) throws(FileError) {
        let result = unsafe bytes.withUnsafeBytes { buffer -> Result<Void, FileError> in
            do throws(FileError) {
                try unsafe write([buffer], at: position)
                return .success(())
            } catch {
                return .failure(error)
            }
        }
        try result.get()
    }
}
