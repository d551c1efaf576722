// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Limits the number of open descriptors.
///
/// ```
///          open           write
/// closed ───────▶ closable ─────▶ written        pinned: reserved, or the file has no name
///        ◀───────          ◀─────
///          evict           sync, by the owner or by EarlySyncer
/// ```
///
/// The limits are exceeded only by descriptors that are pinned or in use.
final class DescriptorBudget: Sendable {
    private struct State {
        var closable = DescriptorRing { .closable($0) }
        var written = DescriptorRing { .written($0) }
        var pinned: [ObjectIdentifier: Descriptor] = [:]

        var count: Int { closable.count + written.count + pinned.count }
    }

    /// The most descriptors without unsynced writes.
    private let idleMax: Int
    /// The most descriptors in all; written ones displace idle ones.
    private let totalMax: Int
    private let state = SleepingMutex(State())

    init(idleMax: Int, totalMax: Int) {
        self.idleMax = idleMax
        self.totalMax = totalMax
    }

    var openCount: Int { state.withLock { $0.count } }
    /// The number of descriptors that a sync would make closable.
    var writtenCount: Int { state.withLock { $0.written.count } }

    /// Moves a descriptor to the table for its state, and closes others if a limit is exceeded.
    func place(_ descriptor: Descriptor) {
        closeAll(
            state.withLock { state in
                Self.place(descriptor, &state)
                let excess = max(
                    state.count - state.written.count - idleMax, state.count - totalMax)
                return Self.evict(excess, &state)
            })
    }

    /// Closes idle descriptors because the system has run out; returns whether it closed any.
    func makeRoom() -> Bool {
        let numbers = state.withLock { Self.evict(16, &$0) }
        closeAll(numbers)
        return !numbers.isEmpty
    }

    /// Removes a descriptor for good; it is closed with its last reference.
    func discard(_ descriptor: Descriptor) {
        state.withLock { state in
            Self.unplace(descriptor, &state)
            descriptor.state.withLock { $0.list = .discarded }
        }
    }

    /// Chooses a written descriptor for an early sync, and marks it as used by that sync.
    func beginEarlySync() -> (descriptor: Descriptor, value: Int32)? {
        state.withLock { state in
            state.written.choose { descriptor -> Int32? in
                guard descriptor.awaitsSync, descriptor.earlySync != .running else { return nil }
                descriptor.earlySync = .running
                descriptor.uses += 1
                return descriptor.number
            }
        }
    }

    private static func place(_ descriptor: Descriptor, _ state: inout State) {
        let (isOpen, isPinned, awaitsSync, list) = descriptor.state.withLock {
            ($0.number >= 0, $0.isPinned, $0.awaitsSync, $0.list)
        }
        switch list {
        case .discarded: return
        case .pinned where isPinned: return
        case .written where !isPinned && awaitsSync: return
        case .closable where !isPinned && !awaitsSync: return
        default: unplace(descriptor, &state)
        }
        guard isOpen else { return }
        if isPinned {
            state.pinned[ObjectIdentifier(descriptor)] = descriptor
            descriptor.state.withLock { $0.list = .pinned }
        } else if awaitsSync {
            state.written.add(descriptor)
        } else {
            state.closable.add(descriptor)
        }
    }

    private static func unplace(_ descriptor: Descriptor, _ state: inout State) {
        let list = descriptor.state.withLock { descriptor in
            defer { descriptor.list = .nowhere }
            return descriptor.list
        }
        switch list {
        case .nowhere, .discarded: return
        case .pinned: state.pinned[ObjectIdentifier(descriptor)] = nil
        case .closable(let slot): state.closable.remove(slot: slot)
        case .written(let slot): state.written.remove(slot: slot)
        }
    }

    /// Removes up to `count` idle descriptors and returns their numbers for closing.
    private static func evict(_ count: Int, _ state: inout State) -> [Int32] {
        var numbers: [Int32] = []
        while numbers.count < count {
            let chosen = state.closable.choose { descriptor -> Int32? in
                guard descriptor.isIdle else { return nil }
                defer { descriptor.number = -1 }
                return descriptor.number
            }
            guard let (descriptor, number) = chosen else { break }
            numbers.append(number)
            unplace(descriptor, &state)
        }
        return numbers
    }

    private func closeAll(_ numbers: [Int32]) {
        for number in numbers { SystemCall.close(number) }
    }
}
