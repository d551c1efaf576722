// SPDX-License-Identifier: Apache-2.0

/// The settings of a ``Producer`` for batches and for lost connections.
public struct ProducerOptions: Sendable, Equatable {
    /// The time that a batch waits for more records before it is sent.
    ///
    /// Longer waits make larger batches, which cost the server and its disk less. With zero, a
    /// batch is sent as soon as the previous one has been sent.
    public var linger: Duration = .milliseconds(5)
    /// The size in bytes at which a batch is sent without further waiting.
    ///
    /// A larger record gets a batch of its own.
    public var batchBytesMax: Int = 64 << 10
    /// The limit for records without an answer, in bytes; `send` suspends above it.
    public var windowBytesMax: Int = 8 << 20
    /// The limit for sent batches without an answer; at most 5 to a server for a topic with several
    /// replicas.
    ///
    /// With 1, the records of a partition keep their order even when the server rejects a batch
    /// with a retryable error and it is sent again.
    public var batchesInFlightMax: Int = 64
    /// The compression codec for batches.
    public var compression: Compression = .none
    /// The handling of batches whose answer was lost with the connection.
    public var guarantee: Guarantee = .atLeastOnce
    /// Whether the producer stops at the first failed batch, and sends nothing after it.
    ///
    /// Requires a ``batchesInFlightMax`` of 1.
    package var stopsAtFailure = false

    /// Creates options; omitted parameters have the defaults above.
    public init(
        linger: Duration = .milliseconds(5), batchBytesMax: Int = 64 << 10,
        windowBytesMax: Int = 8 << 20, batchesInFlightMax: Int = 64,
        compression: Compression = .none, guarantee: Guarantee = .atLeastOnce
    ) {
        self.linger = linger
        self.batchBytesMax = batchBytesMax
        self.windowBytesMax = windowBytesMax
        self.batchesInFlightMax = batchesInFlightMax
        self.compression = compression
        self.guarantee = guarantee
    }

    /// The compression codec for batches, on the wire and on the server's disk.
    ///
    /// Each batch is compressed separately, and sent uncompressed if it does not shrink. LZ4 and
    /// Zstandard need a library on both machines; without it on the client, creating a producer
    /// throws.
    public enum Compression: Sendable, CaseIterable {
        /// No compression.
        case none
        /// Gzip: high compression, slow.
        case gzip
        /// Snappy: fast.
        case snappy
        /// LZ4: the fastest. Needs Debian's `liblz4-1`.
        case lz4
        /// Zstandard: compresses like gzip, several times faster. Needs Debian's `libzstd1`.
        case zstd
    }

    /// The handling of batches that were sent, but whose answer was lost with the connection.
    ///
    /// The server may have appended these batches or not. In a topic with several replicas the
    /// batches have sequence numbers: with either value they are sent again, and each record is in
    /// the log once.
    public enum Guarantee: Sendable, CaseIterable {
        /// Sends them again, in order, over the next connection.
        ///
        /// No record is lost, but those that had been appended are in the log **twice**.
        case atLeastOnce
        /// Fails them with ``CordwoodError/Code/unreachable``.
        ///
        /// No record is written twice, but those that failed may be in the log or not.
        case atMostOnce
    }

    func check() throws(CordwoodError) {
        try compression.check()
        func require(_ isSound: Bool, _ what: String) throws(CordwoodError) {
            guard isSound else { throw CordwoodError(.invalidArgument, what) }
        }
        try require(linger >= .zero, "linger must not be negative: \(linger)")
        try require(batchBytesMax > 0, "batchBytesMax must be positive, not \(batchBytesMax)")
        try require(windowBytesMax > 0, "windowBytesMax must be positive, not \(windowBytesMax)")
        try require(
            batchesInFlightMax > 0,
            "batchesInFlightMax must be positive, not \(batchesInFlightMax)")
    }
}
