// SPDX-License-Identifier: Apache-2.0

/// The limits and names of the gRPC services.
public struct LogServiceSettings: Sendable {
    /// The topic whose first partition log.v1 serves.
    public var bookTopic = "default"
    /// Returns this node's gRPC address for clients, as `host:port`.
    ///
    /// Called for each request, since the port may be known only once the server listens.
    public var advertisedAddress: @Sendable () -> String = { "" }
    /// Whether calls without a certificate, password or token are refused, except those for health.
    public var requiresAuthentication = false
    /// The limit for unanswered records or batches of one stream; above it reading pauses.
    public var windowCountMax = 16_384
    /// The same limit in bytes.
    public var windowBytesMax = 8 << 20
    /// The default size of a Consume message, in bytes of batches.
    public var messageBytesDefault = 1 << 20
    /// The largest size of a Consume message that a request may ask for, in bytes of batches.
    ///
    /// Decoding adds to it, and gRPC clients accept 4 MiB by default.
    public var messageBytesMax = 2 << 20
    /// The limit for partitions in one Consume or ListOffsets request: the largest topic.
    public var positionsMax = 10_000
    /// Sets the level of the server's log; `nil` where the log is somebody else's.
    ///
    /// Returns `false` if there is no such level.
    public var setLogLevel: (@Sendable (String) -> Bool)?
    /// Returns a word for each reason why the server is not ready.
    public var obstacles: @Sendable () -> [String] = { [] }
    /// The interval in which a health Watch checks the disk.
    public var healthCheckInterval = Duration.seconds(1)

    /// Creates the default settings.
    public init() {}
}
