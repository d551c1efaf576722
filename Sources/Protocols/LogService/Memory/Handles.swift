// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import Synchronization

/// Objects that the handlers of a stream and the task of its call share, by a number in the metadata.
///
/// Any thread may call.
final class Handles<Value: Sendable>: Sendable {
    /// The metadata key of the number.
    static var key: String { "cordwood-call" }

    private let state = Mutex<(values: [String: Value], count: UInt64)>(([:], 0))

    /// Adds an object until ``remove(_:)``, and returns its number.
    func add(_ value: Value) -> String {
        state.withLock { state in
            state.count += 1
            let number = "\(state.count)"
            state.values[number] = value
            return number
        }
    }

    subscript(number: String) -> Value? { state.withLock { $0.values[number] } }

    /// The object that the metadata of a call names.
    func value(in metadata: Metadata) -> Value? {
        metadata[stringValues: Self.key].first { _ in true }.flatMap { self[$0] }
    }

    func remove(_ number: String) { _ = state.withLock { $0.values.removeValue(forKey: number) } }
}
