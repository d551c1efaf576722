// SPDX-License-Identifier: Apache-2.0

public import SerfCore
internal import SwimCore

/// The settings of a ``SerfNode``.
public struct SerfNodeSettings: Sendable {
    /// The name of the node, unique in the cluster: 1 to 128 bytes.
    public var name: String
    /// The address to listen on, not a name; `0.0.0.0` or `::` for all addresses of the machine.
    public var bindHost = "0.0.0.0"
    /// The UDP and TCP port to listen on; 0 for any free port.
    public var bindPort: UInt16 = 7946
    /// The address to advertise, as `host` or `host:port`; `nil` for the bound address.
    ///
    /// A host name is looked up once, at the start. If this is `nil` and the node listens on all
    /// addresses, it advertises the machine's first private address.
    public var advertise: String?
    /// The members to contact first, as `host`, `host:port` or `[address]:port`; the default port
    /// is ``bindPort``, or 7946 if that is 0.
    ///
    /// Each round looks up all names again and contacts all their addresses. The rounds end when
    /// another member is alive, and start again when none is left. A node without seeds, or whose
    /// seeds do not answer, waits for others to join it.
    public var seeds: [String] = []
    /// The pause after the first round of contacting seeds; it doubles with each round.
    public var rejoinPauseMin: Duration = .seconds(1)
    /// The longest pause between two rounds of contacting seeds.
    public var rejoinPauseMax: Duration = .seconds(30)
    /// The tags that this node announces; at most 512 bytes encoded.
    public var tags: [String: String] = [:]
    /// The encryption keys: the first encrypts, all decrypt; empty for plaintext.
    ///
    /// Ignored if ``keyringFile`` exists.
    public var keys: [GossipKey] = []
    /// The file that keeps the keys across restarts: a JSON array of base64, the primary key first.
    ///
    /// Written with mode 0600 at each change of the keys; refused if other users may access it.
    public var keyringFile: String?
    /// Separates clusters on the same network; at most 255 bytes.
    ///
    /// Serf agents do not support labels, so this must be empty to join them.
    public var label = ""
    /// The intervals, timeouts and limits of the protocol, and the tags common to all members.
    public var serf: SerfSettings
    /// The maximum number of unread events for a slow consumer; the oldest are dropped first.
    public var eventsMax = 4096

    /// Drops packets and streams, for tests.
    package var filter: PacketFilter?
    /// Makes the core's random choices repeatable, for tests; `nil` for a random seed.
    package var randomSeed: UInt64?

    /// Creates settings with a name, a profile, and the defaults of all other properties.
    public init(name: String, profile: GossipProfile = .lan) {
        self.name = name
        self.serf = profile.settings
    }

    /// Checks all settings that need no system call.
    func validate() throws(MembershipError) {
        func refuse(_ text: String) -> MembershipError { MembershipError(.invalidSettings, text) }
        guard !name.isEmpty, name.utf8.count <= 128 else {
            throw refuse("the node name must have 1 to 128 bytes, not \(name.utf8.count)")
        }
        guard label.utf8.count <= 255 else {
            throw refuse("the label has \(label.utf8.count) bytes; at most 255 are allowed")
        }
        guard rejoinPauseMin > .zero, rejoinPauseMin <= rejoinPauseMax else {
            throw refuse("the join retry intervals must be positive and in ascending order")
        }
        guard eventsMax > 0 else { throw refuse("the event buffer must hold at least one event") }
        try validateProtocol(serf.swim)
    }

    /// Checks the preconditions of the core.
    private func validateProtocol(_ swim: SwimSettings) throws(MembershipError) {
        let demands = [
            (
                swim.probeInterval > .zero && swim.gossipInterval > .zero,
                "intervals must be positive"
            ),
            (
                swim.probeTimeout > .zero && swim.probeTimeout < swim.probeInterval,
                "the probe timeout must be positive and shorter than the probe interval"
            ),
            (swim.streamTimeout > .zero, "the stream timeout must be positive"),
            (
                swim.suspicionMult >= 2 && swim.suspicionMaxTimeoutMult >= 1
                    && swim.awarenessMax >= 1 && swim.retransmitMult >= 1,
                "multipliers must be at least 1, and the suspicion multiplier at least 2"
            ),
            (swim.indirectChecks >= 0 && swim.gossipNodes >= 0, "counts must not be negative"),
            (
                swim.queueMax >= 1 && swim.nodesMax >= 2 && swim.relaysMax >= 0
                    && swim.exchangesMax >= 1,
                "a limit on messages, nodes or exchanges is too low"
            ),
            (512...65_507 ~= swim.packetBytesMax, "the packet size must be 512 to 65,507 bytes"),
        ]
        for (isMet, demand) in demands where !isMet {
            throw MembershipError(
                .invalidSettings, "invalid protocol settings: \(demand)")
        }
    }
}
