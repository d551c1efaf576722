// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import ClusterCore

/// Draws events that often concern the same few servers and topics.
struct EventSource {
    private var generator: SplitMix64

    init(seed: UInt64) {
        generator = SplitMix64(seed: seed)
    }

    /// Draws from a range.
    mutating func number<Value: FixedWidthInteger>(_ range: ClosedRange<Value>) -> Value {
        Value.random(in: range, using: &generator)
    }

    private mutating func isDrawn(outOf count: Int) -> Bool { number(1...count) == 1 }

    /// Draws a request id; one of three is missing, and some are repeated.
    mutating func request() -> ClusterEvent.RequestID? {
        isDrawn(outOf: 3) ? nil : ClusterEvent.RequestID(rawValue: number(1...2000))
    }

    private mutating func topicID() -> TopicID { TopicID(high: 0, low: number(1...20)) }

    private mutating func storeID() -> StoreID { StoreID(rawValue: number(1...12)) }

    private mutating func name() -> String { ["a", "b", "c", "d", "e"][number(0...4)] }

    private mutating func settings() -> [TopicOverride] {
        (0..<number(0...3)).map { _ in TopicOverride(name: name(), value: name()) }
    }

    private mutating func replicas(on servers: ClosedRange<UInt32>) -> ReplicaSet {
        let voters = (0..<number(0...3)).map { _ in number(servers) }
        return ReplicaSet(
            voters: voters, learners: isDrawn(outOf: 3) ? [number(servers)] : [])
    }

    private mutating func start() -> ServerStart {
        ServerStart(
            incarnation: number(1...9), mark: number(1...3), peersAddress: name(),
            grpcAddress: name(), kafkaAddress: "", rack: name(), release: name(),
            featureLevel: number(0...4))
    }

    /// Draws any event but a snapshot, with values that need not fit a state.
    mutating func anyEvent() -> ClusterEvent { event(in: ClusterState()) }

    /// Draws an event for a state: half of the replica sets and assignments fit it.
    mutating func event(in state: ClusterState) -> ClusterEvent {
        switch number(0...22) {
        case 0:
            .topicCreated(
                id: topicID(), name: name(), partitionCount: number(0...4), settings: settings())
        case 1: .topicConfigured(id: topicID(), settings: settings())
        case 2: .topicDeleted(id: topicID())
        case 3: .partitionsAdded(id: topicID(), partitionCount: number(0...6))
        case 4: .producerIDsReserved(upTo: number(0...100_000))
        case 5...10: .server(serverChange(in: state))
        case 21, 22: .access(accessChange())
        default: .topic(topicChange(in: state))
        }
    }

    private mutating func serverChange(in state: ClusterState) -> ServerChange {
        let server: UInt32 = number(1...10)
        return switch number(0...11) {
        case 0: .found(store: storeID(), name: name())
        case 1...4:
            .admit(store: storeID(), name: name(), silent: isDrawn(outOf: 2) ? nil : server)
        case 5, 6: .start(server, start())
        case 7: .setMode(server, ServerMode.allCases[number(0...2)])
        case 8: .remove(server)
        case 9: .takeProducerIDs(server, count: number(0...1000))
        case 10:
            .filesAreGone(server, of: isDrawn(outOf: 2) ? state.deleted : [topicID()])
        default:
            isDrawn(outOf: 8) ? .giveUp([server]) : .raiseFeatureLevel(to: number(0...4))
        }
    }

    private mutating func accessChange() -> AccessChange {
        switch number(0...11) {
        case 0...2: .addRules(rules())
        case 3: .removeRules(rules())
        case 4: .setMode(AccessRules.Mode.allCases[number(0...2)])
        case 5, 6:
            .setCredentials(
                user: name(), (0..<number(0...2)).map { _ in credential() }, secret: fill(32))
        case 7: .removeCredentials(user: name(), isDrawn(outOf: 2) ? nil : mechanism())
        case 8:
            .refuseKey(AccessState.RefusedKey(fingerprint: fill(32), note: name()))
        case 9: .acceptKey(fill(32))
        default:
            .setQuotas(
                (0..<number(0...4)).map { _ in
                    ClientQuota(
                        QuotaSubject(
                            user: isDrawn(outOf: 2) ? name() : nil,
                            clientID: isDrawn(outOf: 2) ? name() : nil),
                        QuotaKind.allCases[number(0...1)], limit: number(0...3))
                })
        }
    }

    private mutating func rules() -> [AccessRule] {
        (0..<number(0...4)).map { _ in
            AccessRule(
                isDrawn(outOf: 3) ? .deny : .allow, name(), Operation.allCases[number(0...10)],
                on: ResourceKind.allCases[number(0...3)],
                AccessRule.Pattern(name(), isPrefix: isDrawn(outOf: 2)),
                from: isDrawn(outOf: 9) ? name() : "*")
        }
    }

    private mutating func credential() -> ScramCredential {
        let mechanism = mechanism()
        return ScramCredential(
            mechanism: mechanism, iterations: number(4095...5000), salt: fill(number(7...20)),
            storedKey: fill(mechanism.keySize), serverKey: fill(mechanism.keySize))
    }

    private mutating func mechanism() -> ScramMechanism { isDrawn(outOf: 2) ? .sha256 : .sha512 }

    private mutating func fill(_ count: Int) -> [UInt8] {
        Array(repeating: number(1...9), count: count)
    }

    private mutating func topicChange(in state: ClusterState) -> TopicChange {
        let servers = 1...max(3, UInt32(state.servers.count))
        let topic = state.topics.isEmpty ? nil : state.topics[number(0...state.topics.count - 1)]
        let id = topic?.id ?? topicID()
        let partition = number(0...UInt32(topic?.partitionCount ?? 3))
        let placements = topic?.placements ?? []
        let assignment =
            Int(partition) < placements.count && !isDrawn(outOf: 5)
            ? placements[Int(partition)].assignment : number(1...3)
        return switch number(0...10) {
        case 0, 1:
            .create(
                id: topicID(), name: name(),
                partitions: (0..<number(0...3)).map { _ in replicas(on: servers) },
                settings: settings())
        case 2:
            .addPartitions(
                id: id, first: partition,
                partitions: (0..<number(0...3)).map { _ in replicas(on: servers) })
        case 3...5:
            .place(
                id: id, partition: partition, assignment: assignment, replicas(on: servers))
        case 6, 7: .settle(id: id, partition: partition, assignment: assignment)
        case 8: .configure(id: id, set: settings(), reset: [name()])
        case 9: .delete(id: id, lastTerm: number(0...UInt64.max) >> number(0...63))
        default: .setDefaults(settings())
        }
    }
}
