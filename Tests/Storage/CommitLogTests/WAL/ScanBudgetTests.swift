// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import CommitLog

@Suite("The budget of bytes beyond checkpoints")
struct ScanBudgetTests {
    private func budget(for folders: [String]) -> ScanBudget {
        var budget = ScanBudget(bytesMax: UInt64(folders.count) * 1000)
        for folder in folders { budget.add(folder) }
        return budget
    }

    @Test(
        "holds for logs that grow evenly, with far fewer checkpoints under bulk load",
        arguments: [(false, 4000...4000), (true, 1900...2400)])
    func evenLoad(isBulk: Bool, expected: ClosedRange<Int>) {
        let folders = (0..<100).map(String.init)
        var budget = budget(for: folders)
        var bytes = [UInt64](repeating: 0, count: folders.count)
        var (checkpointCount, totalMax) = (0, UInt64(0))
        for step in 0..<(200 * folders.count) {
            let log = step % folders.count
            bytes[log] += 200
            if budget.noteFlush(of: folders[log], bytes: bytes[log], isBulk: isBulk) {
                bytes[log] = 0
                checkpointCount += 1
            }
            totalMax = max(totalMax, bytes.reduce(0, +))
        }
        #expect(expected.contains(checkpointCount))
        #expect(totalMax <= 110_000)
    }

    @Test("does not count a log that has left")
    func removal() {
        var budget = budget(for: ["a", "b", "c"])
        let before = budget.noteFlush(of: "a", bytes: 2900, isBulk: true)
        budget.remove("a")
        let after = budget.noteFlush(of: "b", bytes: 2900, isBulk: true)
        let atLimit = budget.noteFlush(of: "b", bytes: 3000, isBulk: true)
        #expect([before, after, atLimit] == [false, false, true])
    }
}
