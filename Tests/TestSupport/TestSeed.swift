// SPDX-License-Identifier: Apache-2.0

public import Bytes
internal import Foundation

/// The source of random test input, controlled by the environment variable `SEED`.
public enum TestSeed {
    /// The value of `SEED`, or 1 if it is not set.
    ///
    /// A test with several runs counts up from it.
    public static let first: UInt64 = {
        guard let text = ProcessInfo.processInfo.environment["SEED"] else { return 1 }
        guard let seed = UInt64(text) else {
            preconditionFailure("SEED must be a non-negative integer, not '\(text)'")
        }
        return seed
    }()

    /// Returns a generator for the seed `first + number`.
    public static func generator(_ number: UInt64 = 0) -> SplitMix64 {
        SplitMix64(seed: first &+ number)
    }
}
