// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// This node's network coordinate, updated by each measured round trip.
///
/// A spring between two nodes pushes them apart or pulls them together until their distance equals
/// the round trip; the higher a node's error, the further it moves (Dabek et al. 2004, 3.4). A weak
/// pull towards the origin prevents a common drift of all coordinates.
struct Vivaldi: Sendable {
    /// The share of the error that a sample corrects: c_e and c_c in the paper.
    private static let tuning = 0.25
    /// The number of samples that the adjustment averages.
    private static let windowCount = 20
    /// The distance from the origin, in seconds, at which the pull towards it reaches 1 s.
    private static let gravityRadius = 150.0
    /// Values up to this count as zero; in seconds for distances.
    private static let zero = 1e-6
    /// The longest plausible round trip; longer ones are ignored.
    static let roundTripMax = Duration.seconds(10)

    private(set) var coordinate: Coordinate
    private var window = [Double](repeating: 0, count: windowCount)
    private var index = 0
    private var random: SplitMix64

    init(coordinate: Coordinate = Coordinate(), seed: UInt64) {
        self.coordinate = coordinate
        random = SplitMix64(seed: seed)
    }

    /// Updates the coordinate from a measured round trip.
    ///
    /// - Parameters:
    ///   - roundTrip: The measured round trip.
    ///   - other: The peer's coordinate.
    ///   - latencies: The peer's last round trips.
    /// - Returns: Whether the sample was used; `false` if it or the coordinate is invalid.
    mutating func observe(
        roundTrip: Duration, other: Coordinate, latencies: inout LatencyFilter
    ) -> Bool {
        guard other.isValid, .zero...Self.roundTripMax ~= roundTrip else { return false }
        let parts = roundTrip.components
        let seconds = Double(parts.seconds) + Double(parts.attoseconds / 1_000_000_000) / 1e9
        let median = latencies.add(seconds)
        move(median, other)
        adjust(median, other)
        gravitate()
        if !coordinate.isValid {
            coordinate = Coordinate()
            window = [Double](repeating: 0, count: Self.windowCount)
            index = 0
        }
        return true
    }

    private mutating func move(_ roundTrip: Double, _ other: Coordinate) {
        let distance = coordinate.wholeDistance(to: other)
        let roundTrip = max(roundTrip, Self.zero)
        let wrong = abs(distance - roundTrip) / roundTrip
        let total = max(coordinate.error + other.error, Self.zero)
        let weight = coordinate.error / total
        let share = Self.tuning * weight
        coordinate.error = min(
            share * wrong + coordinate.error * (1 - share), Coordinate.errorMax)
        push(from: other, by: share * (roundTrip - distance))
    }

    private mutating func adjust(_ roundTrip: Double, _ other: Coordinate) {
        window[index] = roundTrip - coordinate.rawDistance(to: other)
        index = (index + 1) % Self.windowCount
        var sum = 0.0
        for sample in window { sum += sample }
        coordinate.adjustment = sum / Double(2 * Self.windowCount)
    }

    private mutating func gravitate() {
        let origin = Coordinate()
        let share = origin.wholeDistance(to: coordinate) / Self.gravityRadius
        push(from: origin, by: -(share * share))
    }

    /// Moves away from another coordinate by `force` seconds; towards it if negative.
    private mutating func push(from other: Coordinate, by force: Double) {
        let difference = coordinate.difference(to: other)
        let length = Coordinate.length(of: difference)
        let direction: [Double]
        if length > Self.zero {
            direction = difference.map { $0 * (1 / length) }
            coordinate.height = max(
                (coordinate.height + other.height) * force / length + coordinate.height,
                Coordinate.heightMin)
        } else {
            direction = randomDirection()
        }
        for dimension in coordinate.vector.indices {
            coordinate.vector[dimension] += direction[dimension] * force
        }
    }

    /// Returns a random unit vector, which separates two nodes at the same position.
    private mutating func randomDirection() -> [Double] {
        let vector = (0..<Coordinate.dimensions).map { _ in
            Double.random(in: -0.5..<0.5, using: &random)
        }
        let length = Coordinate.length(of: vector)
        guard length > Self.zero else {
            return (0..<Coordinate.dimensions).map { $0 == 0 ? 1 : 0 }
        }
        return vector.map { $0 * (1 / length) }
    }
}
