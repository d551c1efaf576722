// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// The clock, the environment and the time limits of a client, which tests replace.
struct Host: Sendable {
    /// The time since 1970.
    var milliseconds: @Sendable () -> Int64 = {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
    var variable: @Sendable (String) -> String? = { getenv($0).map { String(cString: $0) } }
    /// The bounds of the pause between attempts.
    var backoffRange = Duration.milliseconds(100)...Duration.seconds(30)
    /// The bounds of the time without progress that ends an attempt; the call's timeout chooses.
    var stallRange = Duration.seconds(10)...Duration.seconds(30)
}
