// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The id of a store, which is one server's data directory; a wiped disk gets another one.
public struct StoreID: RawRepresentable, Hashable, Comparable, Sendable {
    public var rawValue: UInt128

    /// An id of these 128 bits.
    public init(rawValue: UInt128) {
        self.rawValue = rawValue
    }

    /// The id as 32 hexadecimal digits.
    public var text: String { Hexadecimal.text(rawValue, digits: 32) }

    /// Parses 32 hexadecimal digits.
    public init?(text: String) {
        guard text.utf8.count == 32, text.allSatisfy(\.isHexDigit),
            let value = UInt128(text, radix: 16)
        else { return nil }
        self.init(rawValue: value)
    }

    public static func < (left: StoreID, right: StoreID) -> Bool {
        left.rawValue < right.rawValue
    }

    /// The id of the empty store that replaces this one in its directory, if its own state is damaged.
    ///
    /// It follows from this id, so that a crash cannot lose it, and the controller can tell that this
    /// store will not come back.
    package var successor: StoreID {
        // A permutation of all ids, so that successors are as unique as they.
        let next = rawValue &* 0x2360_ed05_1fc6_5da4_4385_df64_9fcc_f645 &+ 0x5851_f42d_4c95_7f2d
        return StoreID(rawValue: max(1, next ^ next >> 64))
    }

    /// The number that distinguishes successive replicas of a group on one server.
    ///
    /// The first one has the lower half of the store's id, as the only replica of a group always had.
    public func incarnation(assignment: UInt32) -> UInt64 {
        UInt64(truncatingIfNeeded: rawValue) &+ UInt64(assignment) &- 1
    }
}

extension StoreID: ByteCodable {}
