// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The offsets up to which every replica of a log had cleaned, and how long each has been known.
///
/// Ages grow with a clock that never jumps, and only while the log is open.
struct Horizons: Sendable, Equatable {
    struct Horizon: Sendable, Equatable {
        var offset: Offset
        /// In milliseconds.
        var age: Int64
    }

    static let countMax = 16

    /// Ascending by offset, so the oldest comes first.
    private(set) var all: [Horizon] = []

    /// The highest horizon; 0 without any.
    var latest: Offset { all.last?.offset ?? .zero }

    /// Adds a horizon if it is the highest one; in a full list it replaces the newest.
    mutating func note(_ offset: Offset, age: Int64 = 0) {
        guard offset > latest else { return }
        if all.count == Self.countMax { all.removeLast() }
        all.append(Horizon(offset: offset, age: age))
    }

    /// Lets time pass, and forgets horizons that a later one of sufficient age includes.
    mutating func age(by milliseconds: Int64, retention: Int64) {
        for index in all.indices { all[index].age += min(milliseconds, .max - all[index].age) }
        while all.count > 1, all[1].age >= retention { all.removeFirst() }
    }

    /// The highest horizon that has reached an age; 0 if none has.
    func latest(ofAge age: Int64) -> Offset { all.last { $0.age >= age }?.offset ?? .zero }
}
