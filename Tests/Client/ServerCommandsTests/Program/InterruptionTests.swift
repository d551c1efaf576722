// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Dispatch
import Testing

@testable import Commands
@testable import ServerCommands

@Suite("Interruptions")
struct InterruptionTests {
    @Test("a command that is interrupted while its input is silent ends with 130")
    func interruption() async {
        let captured = CapturedSession()
        let (starts, start) = AsyncStream<Void>.makeStream()
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        var session = captured.session
        session.input = Input(name: "silence") { _ in
            start.yield()
            gate.wait()
            return []
        }
        let silent = session
        let task = Task { await Program.run(Waiting.self, in: silent) }
        var iterator = starts.makeAsyncIterator()
        await iterator.next()
        task.cancel()
        #expect(await task.value == .interrupted)
        #expect(captured.console.isEmpty)
    }

    /// A verb that only reads its input.
    private struct Waiting: Verb {
        func perform(in session: Session) async throws {
            _ = try await session.input.read(upTo: 1)
        }
    }
}

extension Program {
    /// Runs a verb without arguments.
    fileprivate static func run<Command: Verb>(
        _ command: Command.Type, in session: Session
    ) async -> ProgramStatus {
        await perform(Command(), [], session)
    }
}
