// SPDX-License-Identifier: Apache-2.0

/// Observations counted by size, in buckets whose bounds grow by a constant factor.
///
/// A bucket ends at a power of the fourth root of 2, so that an estimate is off by a tenth at most.
/// OpenTelemetry's and Prometheus' exponential histograms have the same buckets (scale 2).
public struct HistogramCounts: Sendable {
    /// Buckets for each doubling.
    private static let steps = 4
    /// The exponents of the lowest and the highest bound: 1 µs and 1,024 s for durations.
    private static let exponents = -20...10
    private static let bucketCount = steps * (exponents.upperBound - exponents.lowerBound)
    /// 2 to the power of 1/4, 1/2 and 3/4.
    private static let roots = (1.189207115002721, 1.4142135623730951, 1.681792830507429)

    /// The counts; empty before the first observation.
    private var buckets: [UInt64] = []
    /// The number of observations above all buckets.
    private var beyond: UInt64 = 0
    public private(set) var count: UInt64 = 0
    public private(set) var sum = 0.0

    /// Creates counts of nothing.
    public init() {}

    /// Counts an observation; one below the lowest bound counts in the first bucket.
    public mutating func add(_ value: Double) {
        guard value.isFinite else { return }
        if buckets.isEmpty { buckets = Array(repeating: 0, count: Self.bucketCount) }
        count += 1
        sum += value
        let index = Self.index(of: value)
        if index < Self.bucketCount { buckets[index] += 1 } else { beyond += 1 }
    }

    /// The bucket of a value: the first one whose bound is not below it.
    private static func index(of value: Double) -> Int {
        guard value > 0 else { return 0 }
        let exponent = Int(value.exponent)
        let fraction = value.significand
        let step =
            fraction > roots.1
            ? (fraction > roots.2 ? 4 : 3)
            : fraction > roots.0 ? 2 : fraction > 1 ? 1 : 0
        return max(0, steps * (exponent - exponents.lowerBound) + step - 1)
    }

    /// The upper bound of a bucket.
    private static func bound(_ index: Int) -> Double {
        let (exponent, step) = (index + 1).quotientAndRemainder(dividingBy: steps)
        let root = [1, roots.0, roots.1, roots.2][step]
        return Double(sign: .plus, exponent: exponent + exponents.lowerBound, significand: root)
    }

    /// The buckets that are not empty, by their upper bounds.
    public var filled: [(bound: Double, count: UInt64)] {
        var filled = buckets.enumerated().filter { $1 > 0 }.map { (Self.bound($0), $1) }
        if beyond > 0 { filled.append((.infinity, beyond)) }
        return filled.map { (bound: $0.0, count: $0.1) }
    }

    /// The exponents of the bounds that ``cumulative`` counts up to.
    static let shownExponents = -14...6

    /// The numbers of observations up to the bounds 2^-14 (61 µs), 2^-13, …, 2^6 (64 s).
    var cumulative: [UInt64] {
        guard !buckets.isEmpty else { return Self.shownExponents.map { _ in 0 } }
        var total: UInt64 = 0
        var next = 0
        return Self.shownExponents.map { exponent in
            let end = Self.steps * (exponent - Self.exponents.lowerBound)
            while next < end {
                total += buckets[next]
                next += 1
            }
            return total
        }
    }
}
