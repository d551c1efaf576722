// SPDX-License-Identifier: Apache-2.0

internal import CSystemCalls
internal import Dispatch

/// Returns unused memory of the heap to the system, until it is cancelled.
///
/// After a burst, such as copies for a server that was down, glibc keeps free pages between the
/// remaining objects resident: hundreds of MiB with many partitions.
struct HeapTrimmer {
    /// Less is not worth the faults when the pages are used again.
    private static let unusedMax = 64 << 20
    /// The memory limit below which the heap's free pages could endanger it.
    private static let tightLimit = 2 << 30

    private let timer: any DispatchSourceTimer

    /// Starts trimming for a limit of the process, which is 0 if there is none.
    init(memoryLimit: Int) {
        let isTight = (1..<Self.tightLimit).contains(memoryLimit)
        let (seconds, unusedMax) = isTight ? (1.0, memoryLimit / 32) : (10, Self.unusedMax)
        if isTight {
            cordwood_map_allocations(memoryLimit / 128)
            // Other threads open the segments at the start than create their successors.
            cordwood_share_heap()
        }
        timer = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "cordwood.heap"))
        timer.schedule(deadline: .now() + seconds, repeating: seconds, leeway: .milliseconds(100))
        timer.setEventHandler { cordwood_trim_heap(unusedMax) }
        timer.activate()
    }

    func cancel() { timer.cancel() }
}
