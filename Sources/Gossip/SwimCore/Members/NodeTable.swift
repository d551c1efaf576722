// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import SerfWire

/// A node and its suspicion.
struct NodeRecord: Sendable {
    var node: SwimNode
    /// Set exactly while the node is suspect.
    var suspicion: Suspicion?
}

/// The nodes of a ``Memberlist``, in the order in which they are probed.
///
/// The order is random and changes after each round; new nodes are inserted at a random position.
/// So each node is probed once a round, at an unpredictable time (SWIM 4.3).
struct NodeTable: Sendable {
    private(set) var records: [NodeRecord] = []
    private var positions: [String: Int] = [:]
    /// The number of nodes by address, to recognize the addresses of known nodes quickly.
    private var endpoints: [Endpoint: Int] = [:]
    /// The number of nodes, indexed by the raw value of their state.
    private var counts = [0, 0, 0, 0]
    /// The position of the next node to probe; `count` at the end of a round.
    var cursor = 0

    var count: Int { records.count }

    func count(of state: Liveness) -> Int { counts[Int(state.rawValue)] }

    subscript(name: String) -> NodeRecord? { positions[name].map { records[$0] } }

    func holds(_ endpoint: Endpoint) -> Bool { endpoints[endpoint] != nil }

    /// Adds an unknown node.
    mutating func insert(_ node: SwimNode, using random: inout SplitMix64) {
        precondition(positions[node.name] == nil, "\(node.name) is in the table")
        records.append(NodeRecord(node: node))
        positions[node.name] = records.count - 1
        counts[Int(node.state.rawValue)] += 1
        endpoints[node.endpoint, default: 0] += 1
        exchange(records.count - 1, Int.random(in: 0..<records.count, using: &random))
    }

    /// Changes a known node; its name must stay the same.
    mutating func change(_ name: String, _ body: (inout NodeRecord) -> Void) {
        guard let index = positions[name] else {
            preconditionFailure("\(name) is not in the table")
        }
        let (state, endpoint) = (records[index].node.state, records[index].node.endpoint)
        body(&records[index])
        let node = records[index].node
        precondition(node.name == name, "\(name) became \(node.name)")
        counts[Int(state.rawValue)] -= 1
        counts[Int(node.state.rawValue)] += 1
        guard endpoint != node.endpoint else { return }
        release(endpoint)
        endpoints[node.endpoint, default: 0] += 1
    }

    /// Starts a new round: removes expired nodes and shuffles the others.
    mutating func beginRound(
        using random: inout SplitMix64, forgetting isForgotten: (NodeRecord) -> Bool
    ) {
        var kept: [NodeRecord] = []
        kept.reserveCapacity(records.count)
        for record in records {
            guard isForgotten(record) else {
                kept.append(record)
                continue
            }
            positions[record.node.name] = nil
            counts[Int(record.node.state.rawValue)] -= 1
            release(record.node.endpoint)
        }
        kept.shuffle(using: &random)
        records = kept
        for index in records.indices { positions[records[index].node.name] = index }
        cursor = 0
    }

    /// Returns different random nodes that satisfy a condition, each with the same probability.
    ///
    /// Random draws are fast if most nodes satisfy it; a scan of the table finds the rest.
    func sample(
        _ countMax: Int, using random: inout SplitMix64, where isWanted: (SwimNode) -> Bool
    ) -> [SwimNode] {
        guard countMax > 0, !records.isEmpty else { return [] }
        var chosen: [Int] = []
        for _ in 0..<(4 * min(countMax, records.count)) {
            let index = Int.random(in: 0..<records.count, using: &random)
            guard !chosen.contains(index), isWanted(records[index].node) else { continue }
            chosen.append(index)
            if chosen.count == countMax { break }
        }
        if chosen.count < countMax {
            var others = records.indices.filter {
                !chosen.contains($0) && isWanted(records[$0].node)
            }
            others.shuffle(using: &random)
            chosen += others.prefix(countMax - chosen.count)
        }
        return chosen.map { records[$0].node }
    }

    private mutating func exchange(_ left: Int, _ right: Int) {
        guard left != right else { return }
        records.swapAt(left, right)
        positions[records[left].node.name] = left
        positions[records[right].node.name] = right
    }

    private mutating func release(_ endpoint: Endpoint) {
        guard let held = endpoints[endpoint] else { return }
        endpoints[endpoint] = held > 1 ? held - 1 : nil
    }

    /// Traps if an invariant of the table is violated.
    func checkInvariants() {
        precondition(
            positions.count == records.count, "\(positions.count) places of \(records.count)")
        precondition((0...count).contains(cursor), "the next probe is \(cursor) of \(count)")
        var counted = [0, 0, 0, 0]
        for index in records.indices {
            let node = records[index].node
            precondition(positions[node.name] == index, "\(node.name) is elsewhere")
            precondition(holds(node.endpoint), "the address of \(node.name) is unknown")
            counted[Int(node.state.rawValue)] += 1
        }
        precondition(counted == counts, "counted \(counted), held \(counts)")
        precondition(endpoints.count <= records.count, "addresses of nobody")
    }
}
