// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Limits the number of open descriptors.
///
/// Closable descriptors are in a ring and are evicted by the second-chance algorithm (CLOCK).
/// Written and unnamed ones are kept apart, so that the hand never visits them. Each step takes
/// amortized constant time. The limit is exceeded only while all descriptors are pinned or in use.
final class DescriptorBudget: Sendable {
    private struct State {
        var ring: [Descriptor] = []
        var hand = 0
        var pinned: [ObjectIdentifier: Descriptor] = [:]

        var count: Int { ring.count + pinned.count }
    }

    let limit: Int
    private let state = Mutex(State())

    init(limit: Int) {
        self.limit = limit
    }

    var openCount: Int { state.withLock { $0.count } }

    /// Moves a descriptor to the table for its state, and closes others if the limit is exceeded.
    func place(_ descriptor: Descriptor) {
        closeAll(
            state.withLock { state in
                Self.place(descriptor, &state)
                return evict(state.count - limit, &state)
            })
    }

    /// Closes idle descriptors because the system has run out; returns whether it closed any.
    func makeRoom() -> Bool {
        let numbers = state.withLock { evict(min(16, $0.count), &$0) }
        closeAll(numbers)
        return !numbers.isEmpty
    }

    /// Removes a descriptor and closes it.
    func discard(_ descriptor: Descriptor) {
        let number = state.withLock { state in
            Self.unplace(descriptor, &state)
            return descriptor.state.withLock { descriptor in
                defer { descriptor.number = -1 }
                return descriptor.number
            }
        }
        if number >= 0 { SystemCall.close(number) }
    }

    /// The open descriptors on a device with unsynced writes, and their write counts.
    func dirty(on device: UInt64) -> [(descriptor: Descriptor, writes: UInt64)] {
        state.withLock { state in
            state.pinned.values.compactMap { descriptor in
                descriptor.state.withLock { state in
                    guard state.identity?.device == device, state.isDirty else { return nil }
                    return (descriptor, state.writes)
                }
            }
        }
    }

    private static func place(_ descriptor: Descriptor, _ state: inout State) {
        let (isOpen, isPinned, list) = descriptor.state.withLock {
            ($0.number >= 0, $0.isPinned || $0.isDirty, $0.list)
        }
        switch list {
        case .nowhere where !isOpen: return
        case .pinned where isOpen && isPinned: return
        case .ring where isOpen && !isPinned: return
        default: break
        }
        unplace(descriptor, &state)
        guard isOpen else { return }
        let next: Descriptor.List
        if isPinned {
            state.pinned[ObjectIdentifier(descriptor)] = descriptor
            next = .pinned
        } else {
            state.ring.append(descriptor)
            next = .ring(state.ring.count - 1)
        }
        descriptor.state.withLock { $0.list = next }
    }

    private static func unplace(_ descriptor: Descriptor, _ state: inout State) {
        let list = descriptor.state.withLock { descriptor in
            defer { descriptor.list = .nowhere }
            return descriptor.list
        }
        switch list {
        case .nowhere: return
        case .pinned: state.pinned[ObjectIdentifier(descriptor)] = nil
        case .ring(let slot):
            let last = state.ring.removeLast()
            guard last !== descriptor else { return }
            state.ring[slot] = last
            last.state.withLock { $0.list = .ring(slot) }
        }
    }

    /// Removes up to `count` idle descriptors from the ring and returns their numbers for closing.
    private func evict(_ count: Int, _ state: inout State) -> [Int32] {
        var numbers: [Int32] = []
        // Two rounds, since the first may only clear the reference flags.
        var steps = count > 0 ? state.ring.count * 2 : 0
        while numbers.count < count, steps > 0, !state.ring.isEmpty {
            steps -= 1
            if state.hand >= state.ring.count { state.hand = 0 }
            let descriptor = state.ring[state.hand]
            let number: Int32? = descriptor.state.withLock { descriptor in
                guard descriptor.isIdle, !descriptor.isReferenced else {
                    descriptor.isReferenced = false
                    return nil
                }
                defer { descriptor.number = -1 }
                return descriptor.number
            }
            if let number {
                numbers.append(number)
                Self.unplace(descriptor, &state)
            } else {
                state.hand += 1
            }
        }
        return numbers
    }

    private func closeAll(_ numbers: [Int32]) {
        for number in numbers { SystemCall.close(number) }
    }
}
