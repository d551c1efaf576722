// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import Testing

@Suite("Operations on each element of a list")
struct IterationTests {
    private let fault = Fault(.unreachable, "no answer")

    @Test("forEach starts an operation only after the previous operation has finished")
    func sequence() {
        var pending: [Completion<Void>] = []
        var finishCount = 0
        forEach(["a", "b"], then: { _ in finishCount += 1 }, run: { pending.append($1) })
        #expect(pending.count == 1)
        pending.last?(.success(()))
        #expect(pending.count == 2 && finishCount == 0)
        pending.last?(.success(()))
        #expect(finishCount == 1)
    }

    @Test("forEach stops at the first failure")
    func firstFailure() {
        var visited: [Int] = []
        var failures: [Fault?] = []
        forEach(
            1...5, then: { failures.append($0.failure) },
            run: { number, done in
                visited.append(number)
                done(number == 2 ? .failure(fault) : .success(()))
            })
        #expect(visited == [1, 2])
        #expect(failures == [fault])
    }

    @Test("forEach and gather finish at once for an empty list")
    func empty() {
        var finishCount = 0
        forEach([Int](), then: { _ in finishCount += 1 }, run: { _, _ in })
        gather([Int](), run: { (_, _: Completion<Int>) in }, then: { _ in finishCount += 1 })
        #expect(finishCount == 2)
    }

    @Test("gather returns successes and failures in the order of the elements")
    func order() {
        var pending: [Completion<Int>] = []
        var gathered: [[Result<Int, Fault>]] = []
        gather([0, 1, 2], run: { pending.append($1) }, then: { gathered.append($0) })
        pending[2](.success(2))
        pending[0](.failure(fault))
        #expect(gathered.isEmpty)
        pending[1](.success(1))
        #expect(gathered == [[.failure(fault), .success(1), .success(2)]])
    }

    @Test("gather runs at most 64 operations at a time")
    func limit() {
        var pending: [Completion<Int>] = []
        gather(Array(0..<100), run: { pending.append($1) }, then: { _ in })
        #expect(pending.count == 64)
        pending[5](.success(5))
        #expect(pending.count == 65)
    }

    @Test("values(of:) returns all values, or the first error")
    func firstError() {
        let later = Fault(.overloaded, "busy")
        #expect(values(of: [.success(1), .success(2)]) == .success([1, 2]))
        #expect(values(of: [.success(1), .failure(fault), .failure(later)]) == .failure(fault))
    }
}
