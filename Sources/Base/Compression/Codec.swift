// SPDX-License-Identifier: Apache-2.0

internal import CCodecs

/// The compression codecs of record batches, with Kafka's numbers.
///
/// Decompression never returns or allocates more than the caller's limit, whatever size the input
/// claims. `lz4` and `zstd` need a system library, which is searched for on use until it is found;
/// the other codecs are always available.
public enum Codec: UInt8, Sendable, CaseIterable {
    case none = 0
    case gzip = 1
    case snappy = 2
    case lz4 = 3
    case zstd = 4

    /// Whether the codec is available on this machine.
    public var isSupported: Bool {
        switch self {
        case .none, .gzip, .snappy: true
        case .lz4: cordwood_has_lz4()
        case .zstd: cordwood_has_zstd()
        }
    }

    /// The Debian package with the codec's library; `nil` for codecs that need none.
    public var debianPackage: String? {
        switch self {
        case .none, .gzip, .snappy: nil
        case .lz4: "liblz4-1"
        case .zstd: "libzstd1"
        }
    }

    /// Decompresses bytes.
    ///
    /// - Parameters:
    ///   - bytes: The whole compressed input, without trailing bytes.
    ///   - limit: The maximum size of the output in bytes.
    /// - Returns: The decompressed bytes. Memory is allocated in steps as the output grows, up to
    ///   `limit`.
    public func decompress(
        _ bytes: UnsafeRawBufferPointer, limit: Int
    ) throws(CompressionError) -> [UInt8] {
        precondition(limit >= 0, "a limit is not negative: \(limit)")
        guard isSupported else { throw .unsupported(self) }
        switch self {
        case .none:
            guard bytes.count <= limit else { throw .overLimit(limit: limit) }
            return unsafe [UInt8](bytes)
        case .gzip:
            return try unsafe Gzip.decompress(bytes, limit: limit)
        case .snappy:
            return try unsafe Snappy.decompress(bytes, limit: limit)
        case .lz4:
            return try unsafe LZ4.decompress(bytes, limit: limit)
        case .zstd:
            return try unsafe Zstandard.decompress(bytes, limit: limit)
        }
    }

    /// Compresses bytes.
    public func compress(_ bytes: UnsafeRawBufferPointer) throws(CompressionError) -> [UInt8] {
        guard isSupported else { throw .unsupported(self) }
        switch self {
        case .none:
            return unsafe [UInt8](bytes)
        case .gzip:
            return try unsafe Gzip.compress(bytes)
        case .snappy:
            return try unsafe Snappy.compress(bytes)
        case .lz4:
            return try unsafe LZ4.compress(bytes)
        case .zstd:
            return try unsafe Zstandard.compress(bytes)
        }
    }
}

/// The reason why compression or decompression failed.
public enum CompressionError: Error, Sendable, Equatable {
    /// The codec's library is not installed.
    case unsupported(Codec)
    /// The input is invalid, truncated or followed by other bytes.
    case damaged
    /// The output would exceed `limit` bytes.
    case overLimit(limit: Int)
    /// The library could not allocate its working memory.
    case outOfMemory
}

extension CompressionError: CustomStringConvertible {
    /// A short description of the error.
    public var description: String {
        switch self {
        case .unsupported(let codec):
            "compression codec \(codec) is not available: its library is missing; install it "
                + "with 'apt-get install \(codec.debianPackage ?? "")'"
        case .damaged: "the compressed data is corrupt"
        case .overLimit(let limit): "the decompressed size exceeds \(limit) bytes"
        case .outOfMemory: "out of memory during compression or decompression"
        }
    }
}
