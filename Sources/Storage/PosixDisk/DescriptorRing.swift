// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Descriptors from which the second-chance algorithm (CLOCK) chooses one that was not used lately.
///
/// The budget's lock guards it. Each step takes amortized constant time.
struct DescriptorRing {
    /// Names a slot of this ring in a descriptor's state.
    private let list: @Sendable (Int) -> Descriptor.List
    private var descriptors: [Descriptor] = []
    private var hand = 0

    init(_ list: @escaping @Sendable (Int) -> Descriptor.List) { self.list = list }

    var count: Int { descriptors.count }

    mutating func add(_ descriptor: Descriptor) {
        let place = list(descriptors.count)
        descriptors.append(descriptor)
        descriptor.state.withLock { $0.list = place }
    }

    mutating func remove(slot: Int) {
        let last = descriptors.removeLast()
        guard slot < descriptors.count else { return }
        let place = list(slot)
        descriptors[slot] = last
        last.state.withLock { $0.list = place }
    }

    /// Advances the hand to a descriptor that was not used since it last passed, and that `take` accepts.
    ///
    /// - Parameter take: Runs under the descriptor's lock; returns `nil` to pass it over.
    mutating func choose<Value: Sendable>(
        _ take: (inout Descriptor.State) -> Value?
    ) -> (descriptor: Descriptor, value: Value)? {
        // Two rounds, since the first may only clear the reference flags.
        for _ in 0..<(descriptors.count * 2) {
            hand = hand + 1 < descriptors.count ? hand + 1 : 0
            let descriptor = descriptors[hand]
            let value: Value? = descriptor.state.withLock { state in
                defer { state.isReferenced = false }
                return state.isReferenced ? nil : take(&state)
            }
            if let value { return (descriptor, value) }
        }
        return nil
    }
}
