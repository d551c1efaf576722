// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import DequeModule
internal import NIOCore
internal import Synchronization

/// Counts each message that a gRPC stream receives in a budget, until its owner has dealt with it.
///
/// Any thread may call.
final class MessageIntake: Sendable {
    /// Messages that count as long as this object lives.
    final class Claim: Sendable {
        private let intake: Intake
        let size: Int

        fileprivate init(_ size: Int, of intake: Intake) {
            self.size = size
            self.intake = intake
        }

        deinit { intake.remove(size) }
    }

    let bytes: Intake
    /// The sizes are those of the complete messages that nobody has taken.
    private let state = Mutex((scanner: MessageScanner(), sizes: Deque<Int>()))

    private let copyCount: Int

    /// Creates an intake for messages that are in memory a number of times.
    init(in budget: MemoryBudget, copyCount: Int = 1, wholeMax: Int = .max) {
        bytes = Intake(in: budget, wholeMax: wholeMax)
        self.copyCount = copyCount
    }

    /// The number of complete messages that nobody has taken.
    var count: Int { state.withLock { $0.sizes.count } }

    func add(_ buffer: ByteBuffer) {
        bytes.add(copyCount * buffer.readableBytes)
        state.withLock { state in
            var scanner = state.scanner
            scanner.scan(buffer) { state.sizes.append($0) }
            state.scanner = scanner
        }
    }

    /// Whether a message is being received whose length is known.
    var isWithinMessage: Bool { state.withLock { $0.scanner.missing > 0 } }

    /// Whether all bytes so far belong to complete messages.
    var isBetweenMessages: Bool { state.withLock { $0.scanner.partial == 0 } }

    /// Whether more bytes may be read; if not, `resume` is called once it is worth asking again.
    func mayRead(orCall resume: @autoclosure () -> @Sendable () -> Void) -> Bool {
        let scanner = state.withLock { $0.scanner }
        return bytes.mayRead(
            partial: copyCount * scanner.partial, missing: copyCount * scanner.missing,
            orCall: resume())
    }

    /// Takes the oldest messages, at most a number.
    func take(_ count: Int) -> Claim {
        let size = state.withLock { state in
            (0..<min(count, state.sizes.count)).reduce(0) { size, _ in
                size + state.sizes.removeFirst()
            }
        }
        return Claim(copyCount * size, of: bytes)
    }
}
