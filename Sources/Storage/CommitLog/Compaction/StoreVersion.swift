// SPDX-License-Identifier: Apache-2.0

internal import Records

/// One of the stores that have had the same name, since compaction replaces a store in place.
///
/// The salt of a cleaned store is a little above that of the store that it replaces, so salts tell the
/// order of the versions. Unrelated stores have random salts, which are far apart.
struct StoreVersion: Sendable, Equatable {
    var baseOffset: Offset
    var salt: UInt64

    private static let stepMax: UInt64 = 1 << 16
    /// The largest difference between two salts of one name: 2²⁸ passes.
    private static let distanceMax: UInt64 = 1 << 44

    /// Becomes the version that replaces this one.
    ///
    /// - Parameter random: Makes the stores of repeated attempts differ.
    mutating func advance(random: UInt64) { salt &+= 1 + random % Self.stepMax }

    /// Whether a store is an earlier version.
    func replaces(_ header: StoreHeader) -> Bool {
        (1...Self.distanceMax).contains(salt &- header.salt)
    }

    /// Whether a store is this version or a later one.
    func leads(to header: StoreHeader) -> Bool { header.salt &- salt <= Self.distanceMax }
}
