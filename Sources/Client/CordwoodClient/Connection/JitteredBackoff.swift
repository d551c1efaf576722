// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Exponential backoff: 50 ms, doubled up to 1 s, with jitter.
///
/// The jitter shortens each pause by up to a third, so that clients do not retry in step.
struct JitteredBackoff: Sendable {
    private var backoff = Backoff<Duration>(first: .milliseconds(50), limit: .seconds(1))

    /// The pause before the next attempt.
    mutating func pause() -> Duration { backoff.next() * Double.random(in: 0.67...1) }

    /// Sleeps for the next pause, or until the task is cancelled.
    mutating func wait() async {
        // Throws only on cancellation, which the caller's loop checks.
        try? await Task.sleep(for: pause())
    }
}
