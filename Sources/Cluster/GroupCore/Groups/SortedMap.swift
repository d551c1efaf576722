// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A map sorted by key, so that its order is the same in every process.
///
/// A lookup is a binary search; an insertion or removal moves all later elements.
struct SortedMap<Key: ExactKey, Value: Sendable>: Sendable {
    private(set) var keys: [Key] = []
    /// The values in the order of their keys; change them only in place.
    var values: [Value] = []

    var count: Int { keys.count }
    var isEmpty: Bool { keys.isEmpty }

    /// The index of a key; `nil` if it is not there.
    func index(of key: Key) -> Int? {
        let index = position(of: key)
        return index < keys.count && keys[index].isSame(as: key) ? index : nil
    }

    func contains(_ key: Key) -> Bool { index(of: key) != nil }

    subscript(key: Key) -> Value? { index(of: key).map { values[$0] } }

    /// Sets the value of a key and returns what it was before.
    @discardableResult
    mutating func set(_ key: Key, _ value: Value) -> Value? {
        let index = position(of: key)
        if index < keys.count, keys[index].isSame(as: key) {
            let old = values[index]
            values[index] = value
            return old
        }
        keys.insert(key, at: index)
        values.insert(value, at: index)
        return nil
    }

    /// Removes a key and returns its value.
    @discardableResult
    mutating func remove(_ key: Key) -> Value? {
        guard let index = index(of: key) else { return nil }
        keys.remove(at: index)
        return values.remove(at: index)
    }

    /// The index of the first key that is not before `key`.
    func position(of key: Key) -> Int {
        keys.partitionPoint { $0.precedes(key) }
    }
}
