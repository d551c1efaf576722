// SPDX-License-Identifier: Apache-2.0

import Testing
import Threading

@Suite("Telling a hung thread from a slow one")
struct HangDetectorTests {
    /// A log thread and a sync thread, which are looked at once a second.
    private struct Threads {
        var log = ThreadReading(
            id: 1, role: .sole("log"), step: 0, activity: .waiting, processorTime: .zero)
        var sync = ThreadReading(
            id: 2, role: .pooled("sync"), step: 0, activity: .waiting, processorTime: .zero)
        var syncTime = Duration.zero
        var detector = HangDetector()

        /// Returns the finding of the last of some looks.
        mutating func look(_ count: Int = 1) -> HangDetector.Finding? {
            var finding: HangDetector.Finding?
            for _ in 0..<count {
                finding = detector.look(at: [log, sync], after: .seconds(1), syncTime: syncTime)
            }
            return finding
        }

        /// The seconds after the next look at which a hang is found; `nil` if none is within 100 s.
        mutating func secondsUntilHung(
            _ eachSecond: (Int, inout Threads) -> Void = { _, _ in }
        ) -> Int? {
            for second in 0..<100 {
                eachSecond(second, &self)
                if look() != nil { return second }
            }
            return nil
        }
    }

    @Test("a thread may wait for work for ever")
    func idle() {
        var threads = Threads()
        let seconds = threads.secondsUntilHung()
        #expect(seconds == nil)
    }

    @Test("a file operation is hung after 5 s, and until it returns")
    func hungDisk() throws {
        var threads = Threads()
        threads.log.begin(.callingDisk)
        // A kernel that retries the operation runs the thread.
        let seconds = threads.secondsUntilHung { $1.log.processorTime += .milliseconds(1) }
        #expect(seconds == 5)
        threads.sync.begin(.callingDisk)
        _ = threads.look(2)
        threads.sync.begin(.waiting)
        let finding = threads.look()
        #expect(finding?.thread == "log" && finding?.isCallingDisk == true)
        #expect(finding?.duration == .seconds(8))
        threads.log.begin(.working)
        let afterwards = threads.look()
        #expect(afterwards == nil)
    }

    @Test("a thread of a pool has 10 s for a file operation, and 30 s at a lock")
    func pools() {
        for (activity, limit) in [(ThreadReading.Activity.callingDisk, 10), (.working, 30)] {
            var threads = Threads()
            threads.sync.begin(activity)
            let seconds = threads.secondsUntilHung()
            #expect(seconds == limit)
        }
    }

    @Test("syncs of 3 s in a row are no hang")
    func slowSyncs() {
        var threads = Threads()
        let seconds = threads.secondsUntilHung { second, threads in
            if second.isMultiple(of: 3) { threads.log.begin(.callingDisk) }
        }
        #expect(seconds == nil)
    }

    @Test("a thread may queue behind slow syncs for 30 s")
    func queueing() {
        var threads = Threads()
        threads.log.begin(.working)
        let seconds = threads.secondsUntilHung { second, threads in
            if second.isMultiple(of: 3) { threads.sync.begin(.callingDisk) }
        }
        #expect(seconds == 30)
    }

    @Test("fast operations of other threads do not hide a hang")
    func oneFile() {
        var threads = Threads()
        threads.log.begin(.callingDisk)
        let seconds = threads.secondsUntilHung { $1.sync.begin(.callingDisk) }
        #expect(seconds == 5)
    }

    @Test("the limit is twice the disk's last sync, up to 30 s", arguments: [(8, 16), (60, 30)])
    func slowDisk(syncSeconds: Int, limit: Int) {
        var threads = Threads()
        threads.syncTime = .seconds(syncSeconds)
        threads.log.begin(.callingDisk)
        let seconds = threads.secondsUntilHung()
        #expect(seconds == limit)
    }

    @Test("a starved thread is not hung, but one that has computed for 30 s is")
    func processor() {
        for (share, limit) in [(Duration.milliseconds(1), Int?.none), (.seconds(1), 30)] {
            var threads = Threads()
            threads.log.begin(.working)
            let seconds = threads.secondsUntilHung { $1.log.processorTime += share }
            #expect(seconds == limit)
        }
    }

    @Test("a blocked thread is the cause, unless another one waits for the disk")
    func causes() {
        var threads = Threads()
        threads.log.begin(.working)
        let alone = threads.look(6)
        #expect(alone?.thread == "log" && alone?.isCallingDisk == false)
        threads.sync.begin(.callingDisk)
        let behindDisk = threads.look(2)
        #expect(behindDisk?.thread == "sync" && behindDisk?.isCallingDisk == true)
    }
}

extension ThreadReading {
    fileprivate mutating func begin(_ activity: Activity) {
        step += 1
        self.activity = activity
    }
}
