// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import Testing

@Suite("Chains of steps")
struct StepsTests {
    private let fault = Fault(.unreachable, "no answer")

    @Test("nothing happens before the chain runs")
    func lazyStart() {
        var startCount = 0
        let steps = Steps<Int> { _ in startCount += 1 }.map { $0 + 1 }
        #expect(startCount == 0)
        steps.run { _ in }
        #expect(startCount == 1)
    }

    @Test("synchronous steps pass their values on, and finish before run returns")
    func synchronous() {
        var results: [Result<String, Fault>] = []
        Steps { next in next(.success(2)) }
            .then { number, next in next(.success(number * 10)) }
            .map { (number: Int) in "\(number)" }
            .run { results.append($0) }
        #expect(results == [.success("20")])
    }

    @Test("a step starts inside the completion of the previous step")
    func asynchronous() {
        var pending: Completion<Int>?
        var received: [Int] = []
        Steps { next in pending = next }.map { received.append($0) }.run { _ in }
        #expect(received.isEmpty)
        pending?(.success(7))
        #expect(received == [7])
    }

    @Test("a failed step skips the remaining steps")
    func failure() {
        var results: [Result<Int, Fault>] = []
        var hasContinued = false
        Steps<Int> { next in next(.failure(fault)) }
            .then { number, next in
                hasContinued = true
                next(.success(number))
            }
            .run { results.append($0) }
        #expect(results == [.failure(fault)])
        #expect(!hasContinued)
    }

    @Test("an error thrown by the first or a later step reaches the completion once")
    func thrown() {
        var results: [Result<Int, Fault>] = []
        Steps<Int> { _ throws(Fault) in throw fault }.map { $0 + 1 }.run { results.append($0) }
        Steps { next in next(.success(1)) }
            .map { _ throws(Fault) -> Int in throw fault }
            .run { results.append($0) }
        #expect(results == [.failure(fault), .failure(fault)])
    }
}
