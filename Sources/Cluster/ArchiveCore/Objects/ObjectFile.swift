// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import ClusterCore
package import CommitLog
package import Disk
internal import Sharing

extension SliceFooter: ObjectMetadata {}

/// Presents an object in the bucket as a read-only file.
///
/// The file excludes the object's footer. Each block is verified when it is read.
///
/// Only one thread uses the file at a time.
package final class ObjectFile: File {
    private struct State {
        /// A cached copy of the block that was read last.
        var last: (number: Int, bytes: [UInt8])?
        var failure: BucketError?
    }

    /// The object's key in the bucket.
    package let path: String
    /// The object's index and block checksums.
    package let footer: SliceFooter
    /// The object's size in bytes, without its footer.
    package let length: Int
    private let source: any ObjectSource
    private let state = Shared(State()) { nil }

    init(_ key: String, length: Int, footer: SliceFooter, from source: any ObjectSource)
        throws(BucketError)
    {
        path = key
        self.length = length
        self.footer = footer
        self.source = source
        let count = (length + SliceFooter.blockSize - 1) / SliceFooter.blockSize
        guard footer.blockChecksums.count == count else {
            throw .damaged(key, "its footer is that of another size")
        }
    }

    /// Opens the object of a manifest row; blocks while it reads the footer.
    convenience init(
        of row: Manifest.Row, as kind: ObjectKeys.Kind, in log: LogID,
        from source: any ObjectSource
    ) throws(BucketError) {
        let part = row.metadataRange(as: kind, in: log)
        try self.init(
            part.key, length: Int(row.size), footer: try source.metadata(part), from: source)
    }

    /// The blocks with the given numbers; numbers beyond the object's end are ignored.
    func blocks(_ numbers: Range<Int>) -> [ObjectPart] {
        numbers.clamped(to: footer.blockChecksums.indices).map { number in
            let start = number * SliceFooter.blockSize
            return ObjectPart(
                key: path, range: start..<min(start + SliceFooter.blockSize, length),
                checksum: footer.blockChecksums[number])
        }
    }

    /// The error of the last block that could not be read.
    var failure: BucketError? { state.with { $0.failure } }

    /// Converts the error of a failed read to a bucket error.
    ///
    /// If the bucket did not cause the failure, the result reports the object as damaged.
    package func cause(of error: LogError) -> BucketError {
        failure ?? .damaged(path, "\(error)")
    }

    package func size() -> UInt64 { UInt64(length) }

    package func read(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int
    {
        let start = Int(min(position, UInt64(length)))
        let count = min(buffer.count, length - start)
        var done = 0
        while done < count {
            let (number, positionInBlock) = (start + done).quotientAndRemainder(
                dividingBy: SliceFooter.blockSize)
            let piece = try block(number)[positionInBlock...].prefix(count - done)
            unsafe piece.withUnsafeBytes { bytes in
                unsafe UnsafeMutableRawBufferPointer(rebasing: buffer[done...]).copyMemory(
                    from: bytes)
            }
            done += piece.count
        }
        return count
    }

    private func block(_ number: Int) throws(FileError) -> [UInt8] {
        if let last = state.with({ $0.last }), last.number == number { return last.bytes }
        do throws(BucketError) {
            let bytes = try source.block(blocks(number..<(number + 1))[0])
            state.with { $0.last = (number, bytes) }
            return bytes
        } catch {
            state.with { $0.failure = error }
            throw FileError(.read, path, code: 0, reason: .other)
        }
    }

    package func readIfCached(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        -> Int?
    {
        nil
    }

    package func write(_ pieces: [UnsafeRawBufferPointer], at position: UInt64) throws(FileError) {
        throw FileError(.write, path, code: 0, reason: .readOnly)
    }

    package func truncate(to size: UInt64) throws(FileError) {
        throw FileError(.truncate, path, code: 0, reason: .readOnly)
    }

    package func sync() {}
}
