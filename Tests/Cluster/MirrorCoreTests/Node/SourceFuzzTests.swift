// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Completions
import Faults
import KafkaProtocol
import Records
import TestSupport
import Testing

@testable import MirrorCore

@Suite("Mirroring from an untrusted source cluster")
struct SourceFuzzTests {
    /// Mirrors a source that grows for two seconds, and then runs the operators' commands; returns
    /// each command's fault.
    private func run(_ server: FakeServer) -> [Fault?] {
        defer { server.stop() }
        for turn in 0..<120 {
            if turn < 40 { server.source.end += 2 }
            server.turn(after: 50)
        }
        var faults: [Fault?] = []
        let commands = server.node.commands
        commands.add("m", topics: ["*"], groups: ["*"], isDryRun: true) {
            _ = $0.value?.seconds
            faults.append($0.failure)
        }
        commands.add("m", topics: ["*"], groups: ["*"], isDryRun: false) {
            faults.append($0.failure)
        }
        commands.status(of: nil) { faults.append($0.failure) }
        commands.importOffsets("m", groups: []) { faults.append($0.failure) }
        let review = RuleReview(
            usesDistinguishedNames: false, administrators: .none, users: [], topics: [])
        commands.readAccessRules(of: "m", review: review) { faults.append($0.failure) }
        commands.promote(["t1"], isForced: false, gap: 0, isDryRun: false) {
            faults.append($0.failure)
        }
        for _ in 0..<1000 where faults.count < 6 { server.turn(after: 250) }
        #expect(faults.count == 6, "a command has not completed")
        return faults
    }

    @Test("a mirror copies all records of a well-behaved source, and imports committed offsets")
    func sound() {
        let server = FakeServer(FuzzedSource(random: TestSeed.generator(), oddPercent: 0))
        // The fake server commits nothing, so a promotion that has passed its checks never ends.
        #expect(run(server).compactMap(\.?.code) == [.deadlineExceeded])
        #expect(server.logs.values.map(\.end.rawValue) == [83, 83, 83, 83])
        #expect(server.importCount > 0)
        #expect(server.source.keys.isSuperset(of: [.describeLogDirs, .describeGroups]))
    }

    @Test(
        "despite corrupt responses, a mirror appends only valid batches and answers every command",
        arguments: 0..<40 as Range<UInt64>)
    func mutated(number: UInt64) {
        let percent = [1, 2, 4, 10][Int(number % 4)]
        _ = run(FakeServer(FuzzedSource(random: TestSeed.generator(number), oddPercent: percent)))
    }

    @Test(
        "every read of a source's topic is answered, and fails only for a corrupt response",
        arguments: 0..<40 as Range<UInt64>)
    func reading(number: UInt64) {
        let percent = [0, 2, 4, 10][Int(number % 4)]
        let source = FuzzedSource(random: TestSeed.generator(number), oddPercent: percent)
        let server = FakeServer(source)
        defer { server.stop() }
        source.end += 20
        var faults: [Fault?] = []
        let commands = server.node.commands
        func note<Value>(_ result: Result<Value, Fault>) { faults.append(result.failure) }
        commands.readSource(of: "t2", then: note) { $0.describe(then: $1) }
        commands.readSource(of: "t3", then: note) {
            $0.read(partition: 1, from: Offset(5), then: $1)
        }
        for _ in 0..<1000 where faults.count < 2 { server.turn(after: 250) }
        #expect(faults.count == 2 && (percent > 0 || faults == [nil, nil]))
    }

    @Test("a fetched batch below the source's log start offset is never appended out of order")
    func batchBeforeStart() {
        let server = FakeServer(FuzzedSource(random: TestSeed.generator(), oddPercent: 0))
        server.source.nextBatches = [TestBatch(base: 1, lastDelta: 0, count: 1)]
        server.source.end = 5
        server.takesBatches = false
        for _ in 0..<15 { server.turn(after: 20) }
        server.takesBatches = true
        _ = run(server)
    }
}
