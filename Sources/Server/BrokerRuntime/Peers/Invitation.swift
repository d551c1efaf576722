// SPDX-License-Identifier: Apache-2.0

internal import Completions

extension Broker {
    /// Tells the server at a lost member's address that the member's cluster exists.
    ///
    /// The first server of a cluster has no seeds, so with an empty disk it would found another one.
    public struct Invitation: Sendable, Equatable {
        /// `cluster.name`.
        public var cluster: String
        /// The sender's gossip address, as `host:port`.
        public var gossipAddress: String

        /// An invitation with these values.
        public init(cluster: String, gossipAddress: String) {
            self.cluster = cluster
            self.gossipAddress = gossipAddress
        }

        /// The kind of the call.
        public static let kind = InviteCall.kind.rawValue

        /// The call's payload: the name and the address, with a line break between them.
        public var payload: [UInt8] { Array("\(cluster)\n\(gossipAddress)".utf8) }

        /// Reads a payload; `nil` if it is malformed.
        public init?(_ payload: [UInt8]) {
            let lines = String(decoding: payload, as: UTF8.self)
                .split(separator: "\n", omittingEmptySubsequences: false)
            guard lines.count == 2, !lines[1].isEmpty else { return nil }
            self.init(cluster: String(lines[0]), gossipAddress: String(lines[1]))
        }
    }
}
