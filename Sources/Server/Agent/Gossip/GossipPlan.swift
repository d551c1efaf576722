// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Glibc
internal import Membership
internal import SerfCore

/// The prepared settings of a node's gossip: addresses looked up, keys read.
struct GossipPlan: Sendable {
    /// The settings of the Serf node, without its tags.
    var settings: SerfNodeSettings
    /// The name of the cluster.
    let cluster: String
    /// Whether the settings name a key file or a keyring.
    let isEncrypted: Bool
    /// Whether there are no seeds although other machines can be members.
    let lacksSeeds: Bool

    /// The address that others reach this machine at.
    var host: String {
        if let advertise = settings.advertise {
            return ListenAddress(advertise)?.host ?? advertise
        }
        // Without an address to advertise, no other machine can reach this one.
        let isAlone = ListenAddress(host: settings.bindHost, port: 0).isUnspecified
        return isAlone ? "127.0.0.1" : settings.bindHost
    }

    /// Looks names up and reads files, which blocks.
    ///
    /// - Returns: `nil` where gossip is turned off.
    /// - Throws: ``Faults/ErrorCode/plaintextRefused``, ``Faults/ErrorCode/invalidValue``.
    init?(_ settings: Settings) throws(Fault) {
        let gossip = settings.gossip
        guard let address = gossip.bind else { return nil }
        let bind = try Listener.resolve(
            address, of: "gossip.bind",
            allowPlaintext: settings.listen.insecureAllowPlaintext || gossip.hasKeys,
            protection: .keys)
        var serf = SerfNodeSettings(name: settings.nodeID, profile: .init(gossip.profile))
        serf.bindHost = bind.host
        serf.bindPort = UInt16(clamping: bind.port)
        if let advertised = ListenAddress(gossip.advertise) {
            serf.advertise = advertised.port == 0 ? advertised.host : advertised.description
        } else if bind.isUnspecified {
            // Choose the address here, since the addresses of the other services are published with
            // it.
            serf.advertise = MachineAddress.chosen(isIPv6: bind.host == "::")
        }
        serf.seeds = gossip.seeds.map(\.description)
        if let name = GossipAddress.parse(gossip.discover) { serf.seeds.append(name.description) }
        if !gossip.keysFile.isEmpty {
            serf.keys = try GossipKeys.read(gossip.keysFile, of: "gossip.keys.file")
        }
        if !gossip.keyring.isEmpty {
            // Without any key, gossip that should be encrypted would go out in plain text.
            guard !serf.keys.isEmpty || access(gossip.keyring, F_OK) == 0 else {
                throw Fault(
                    .invalidValue,
                    "gossip.keyring: \(gossip.keyring) does not exist, and gossip.keys.file is "
                        + "not set",
                    hint: "Set gossip.keys.file as well: it provides the keyring's initial keys.")
            }
            serf.keyringFile = gossip.keyring
        }
        serf.serf.commonTags = [ClusterMember.TagName.cluster: settings.clusterName]
        // A server that comes back at another address finds its name taken by its former life, until
        // that is suspected. The cluster itself gives no name to two running servers.
        serf.serf.resolvesConflicts = settings.listen.peersAddress == nil
        serf.serf.successionTags = SuccessionTags(
            identity: ClusterMember.TagName.storeID, generation: ClusterMember.TagName.start)
        self.settings = serf
        cluster = settings.clusterName
        isEncrypted = gossip.hasKeys
        lacksSeeds = gossip.seeds.isEmpty && bind.isLoopback == false
    }
}

extension GossipProfile {
    init(_ profile: GossipSettings.Profile) {
        switch profile {
        case .lan: self = .lan
        case .wan: self = .wan
        case .local: self = .local
        }
    }
}
