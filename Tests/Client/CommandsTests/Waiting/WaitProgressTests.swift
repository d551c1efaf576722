// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Commands

@Suite("The progress of a wait")
struct WaitProgressTests {
    private static func work(
        _ count: Int = 1, bytes: Double = 0, isBlocked: Bool = false, reports: [String] = []
    ) -> RemainingWork {
        RemainingWork(
            summary: "\(count) left", count: count, bytes: bytes,
            obstacle: .init(reason: "", remedy: ""), isBlocked: isBlocked, reports: reports)
    }

    /// The second at which a wait that polls every second gives up; `nil` if it lasts 1,000 s.
    private func end(timeout: Duration? = nil, _ work: (Int) -> RemainingWork) -> Int? {
        var progress = WaitProgress(stallTimeout: timeout)
        return (0..<1000).first { second in
            _ = progress.note(work(second), at: .seconds(second))
            return progress.stall(at: .seconds(second)) != nil
        }
    }

    @Test("a wait without progress ends, and sooner if it is blocked")
    func stalls() {
        #expect(end { _ in Self.work() } == 120)
        #expect(end { Self.work(isBlocked: $0 >= 30) } == 40)
        #expect(end { Self.work(isBlocked: $0 % 8 != 0) } == 120)
        #expect(end(timeout: .seconds(300)) { _ in Self.work(isBlocked: true) } == 300)
    }

    @Test("work that grows, or goes back and forth, makes no progress")
    func noProgress() {
        #expect(end { Self.work(bytes: Double(1000 + $0)) } == 120)
        #expect(end { Self.work(1 + $0 % 2, bytes: 1000) } == 120)
        #expect(end { Self.work(bytes: Double(1000 + $0 % 2)) } == 120)
    }

    @Test("a wait continues while the work shrinks, also after more was added")
    func continues() {
        #expect(end { Self.work(100 - $0 / 100) } == nil)
        #expect(end { Self.work(bytes: Double(5000 - $0 / 100)) } == nil)
        #expect(end { Self.work(bytes: $0 < 5 ? 10 : Double(5000 - $0)) } == nil)
        #expect(end { Self.work(reports: ["\(5000 - $0) batches are missing"]) } == nil)
    }

    @Test("the bytes left and the rate are reported every five seconds")
    func reports() {
        var progress = WaitProgress(stallTimeout: nil)
        let lines = (0...6).map {
            progress.note(Self.work(bytes: Double(900 - 100 * $0)), at: .seconds($0))
        }
        #expect(
            lines == [
                "1 left; 900 B left", "1 left; 800 B left, 100 B/s", nil, nil, nil, nil,
                "1 left; 300 B left, 100 B/s",
            ])
    }
}
