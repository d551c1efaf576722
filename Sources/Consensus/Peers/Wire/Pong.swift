// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// The answer to a ping.
///
/// ```
/// 1 flags: bit 0 if the sender cannot connect to the receiver │ padding, as much as in the ping
/// ```
///
/// Earlier releases send empty pings and pongs, and ignore the payloads of both.
struct Pong: Sendable, Equatable {
    /// The padding of a probe, which is a ping that fills a packet of any usual MTU, in bytes.
    static let probeSize = 9000

    /// Whether the sender's own connections to the receiver do not open.
    var cannotConnect: Bool
    /// The size of the ping's payload, in bytes.
    var paddingSize: Int

    var encoded: [UInt8] {
        [cannotConnect ? 1 : 0] + Array(repeating: 0, count: min(paddingSize, Self.probeSize))
    }
}

extension Pong {
    /// Decodes a pong; `nil` for an empty one, which is only a sign of life.
    init?(decoding payload: EntryBytes) {
        guard let flags = payload.array.first else { return nil }
        self.init(cannotConnect: flags & 1 != 0, paddingSize: payload.count - 1)
    }
}
