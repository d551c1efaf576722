// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Completions
import Disk
import Faults
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

@testable import ControlCore
@testable import HostCore

@Suite("The search for unopened logs before a recovery")
struct UnopenedLogSearchTests {
    /// A replica of the metadata log of three servers.
    private func replica(_ server: UInt64, term: UInt64, votes: Bool = true) -> SurvivingReplica {
        let survivor = Survivor(
            id: ReplicaID(node: server), lastIndex: LogIndex(votes ? 5 : 0),
            lastTerm: Term(votes ? term : 0), term: Term(term),
            configuration: Configuration(voters: [1, 2, 3].map { ReplicaID(node: $0) }),
            votes: votes, canLead: votes)
        return SurvivingReplica(group: .metadata, survivor: survivor, end: .zero)
    }

    /// Searches servers 1 and 2, and returns the directories that are found.
    ///
    /// - Parameters:
    ///   - paths: The directories of the second server, each after its parent.
    ///   - fault: The error with which the second server responds; `nil` if it responds normally.
    private func search(
        besides open: [SurvivingReplica], paths: [String], fault: Fault? = nil
    ) throws -> [String] {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        var identity = NodeIdentity(store: StoreID(rawValue: 1))
        identity.server = 1
        let directory = try DataDirectory("/data", on: disk, newID: identity.store)
        for path in paths { try disk.createDirectory("/data" + path) }
        let context = ControlContext(
            ControlSettings(name: "s1", identity: identity, layout: .clustered),
            directory: directory,
            now: NodeTime(wall: .none, milliseconds: 0), seed: 1)
        var state = ClusterState()
        state.apply(.server(.found(store: identity.store, name: "s1")))
        for other: UInt128 in [2, 3] {
            let store = StoreID(rawValue: other)
            state.apply(.server(.admit(store: store, name: "s\(other)", silent: nil)))
        }
        context.updateView(.state(state))

        let search = UnopenedLogSearch(context)
        var handlers = PeerHandlers()
        search.register(in: &handlers)
        var result: Result<[UnopenedLogSearch.FoundLog], Fault>?
        search.search([.metadata], on: [1, 2], besides: [.metadata: open]) { result = $0 }
        for case .call(2, let kind, let payload, _, let correlationID) in context.outputs {
            handlers.answer(kind.rawValue, payload, from: PeerCaller()) { response in
                context.deliverResponse(
                    .peerResponse(correlationID, fault.map { .failure($0) } ?? response))
            }
        }
        let findings = try #require(result).get()
        return findings.map { "\($0.server) \($0.log.name)\($0.isConfirmed ? "" : "?")" }
    }

    private let filesFromBeforeRebuild = [
        "/meta.damaged", "/meta.damaged/log", "/meta.damaged/log/file",
    ]

    @Test("a recovery from a lost majority finds log files that a server has not opened")
    func missing() throws {
        let open = [replica(1, term: 5)]
        #expect(try search(besides: open, paths: ["/meta", "/meta/file"]) == ["2 meta"])
        #expect(try search(besides: open, paths: filesFromBeforeRebuild) == ["2 meta.damaged/log"])
        #expect(try search(besides: open, paths: ["/meta"]) == [])
    }

    @Test(
        "a recovery reports a rebuilt replica's old files only if they may hold newer entries")
    func rebuild() throws {
        let ahead = replica(2, term: 6, votes: false)
        let level = replica(2, term: 5, votes: false)
        let source = replica(1, term: 5)
        #expect(
            try search(besides: [source, ahead], paths: filesFromBeforeRebuild) == [
                "2 meta.damaged/log"
            ])
        #expect(try search(besides: [source, level], paths: filesFromBeforeRebuild) == [])
        #expect(try search(besides: [source, ahead], paths: []) == [])
    }

    @Test(
        "a recovery does not assume that a server has no log files if that server cannot be asked")
    func unknown() throws {
        let open = [replica(1, term: 5)]
        let unknown = Fault(.invalidArgument, "unknown kind")
        #expect(try search(besides: open, paths: [], fault: unknown) == ["2 meta?"])
        #expect(throws: Fault.self) {
            try search(besides: open, paths: [], fault: Fault(.unreachable, "gone"))
        }
    }
}
