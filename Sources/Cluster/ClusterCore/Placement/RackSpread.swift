// SPDX-License-Identifier: Apache-2.0

public import Faults

/// The goal that no rack has more voters of a group than necessary.
///
/// A group is spread unless a voter can move to a rack with at least two voters fewer. Each such
/// move lowers the group's *crowding*, the number of pairs of voters that share a rack. Neither
/// ``BalancePlan`` nor a move that ``checkMove(from:to:)`` accepts undoes it, so the moves end.
///
/// Servers without a rack take no part. Otherwise the first server that an operator gives a rack
/// would get a replica of every partition.
public struct RackSpread {
    private let servers: [ServerLoad]

    /// The goal among all servers of a cluster.
    public init(_ servers: [ServerLoad]) {
        self.servers = servers
    }

    /// The number of racks with servers that are not drained.
    var rackCount: Int {
        Set(servers.filter { $0.mode != .draining && !$0.rack.isEmpty }.map(\.rack)).count
    }

    /// The goal once all servers answer, have space and have left maintenance.
    var eventual: RackSpread {
        RackSpread(
            servers.map {
                ServerLoad(
                    number: $0.number, rack: $0.rack, mode: $0.mode == .draining ? .draining : .open
                )
            })
    }

    /// Returns voters that are spread as far as possible now; a new one has the place of the old.
    ///
    /// A group stays as it is while a voter is silent or out of use: it has trouble enough.
    func spread(_ voters: [UInt32]) -> [UInt32] {
        let isReady = voters.allSatisfy {
            load($0).map { $0.mode == .open && !$0.isSilent } ?? false
        }
        guard isReady else { return voters }
        var voters = voters
        while let (from, to) = step(voters) {
            voters = voters.map { $0 == from.number ? to.number : $0 }
        }
        return voters
    }

    /// Whether no voter could move to a better rack now.
    func isSpread(_ voters: [UInt32]) -> Bool { step(voters) == nil }

    /// The number of pairs of voters that share a rack.
    func crowding(_ voters: [UInt32]) -> Int {
        let racks = racks(of: voters)
        return racks.indices.reduce(0) { sum, index in
            sum + racks[..<index].count { $0 == racks[index] }
        }
    }

    /// The first rack without which the voters have no majority.
    func vitalRack(of voters: [UInt32]) -> String? {
        let racks = racks(of: voters)
        return racks.sorted().first { rack in 2 * racks.count { $0 == rack } >= voters.count }
    }

    /// Checks a move that an operator asks for.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` if the move crowds a rack without need, or if
    ///   the controller would move one of the voters again right away.
    public func checkMove(from present: ReplicaSet, to wanted: ReplicaSet) throws(Fault) {
        guard wanted.voters.sorted() != present.voters.sorted() else { return }
        let isWorse = crowding(wanted.voters) > crowding(present.voters)
        guard let (from, to) = step(wanted.voters) ?? (isWorse ? eventual.step(wanted.voters) : nil)
        else { return }
        let racks = racks(of: wanted.voters)
        throw Fault(
            .invalidArgument,
            "rack \(from.rack) would have \(racks.count { $0 == from.rack }) of the partition's "
                + "\(wanted.voters.count) replicas and rack \(to.rack) "
                + "\(racks.count { $0 == to.rack }), so the controller would move one again",
            hint: "Specify a server in rack \(to.rack) instead of one in rack \(from.rack).")
    }

    /// The next move: from the busiest server of the fullest rack to the best one of the emptiest.
    private func step(_ voters: [UInt32]) -> (from: ServerLoad, to: ServerLoad)? {
        let holders = voters.compactMap(load).filter { !$0.rack.isEmpty }
        let racks = holders.map(\.rack)
        func count(_ server: ServerLoad) -> Int { racks.count { $0 == server.rack } }
        let from = holders.max {
            (count($0), $0.replicaCount, $0.number) < (count($1), $1.replicaCount, $1.number)
        }
        guard let from, count(from) > 1 else { return nil }
        let most = count(from) - 2
        let to = servers.filter {
            $0.mode == .open && !$0.isSilent && $0.hasSpace && !$0.rack.isEmpty
                && count($0) <= most && !voters.contains($0.number)
        }.min { $0.rank(beside: racks) < $1.rank(beside: racks) }
        return to.map { (from, $0) }
    }

    private func racks(of voters: [UInt32]) -> [String] {
        voters.compactMap { load($0)?.rack }.filter { !$0.isEmpty }
    }

    private func load(_ server: UInt32) -> ServerLoad? { servers.first { $0.number == server } }
}
