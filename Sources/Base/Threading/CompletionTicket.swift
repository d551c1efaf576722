// SPDX-License-Identifier: Apache-2.0

/// A completion on its way back to the thread of a pure node.
///
/// `@unchecked Sendable`: only that thread reads the completion, which it clears before the call, so other
/// threads release nothing of the node while the thread runs.
final class CompletionTicket<Value>: @unchecked Sendable {
    private var completion: ((Value) -> Void)?

    init(_ completion: @escaping (Value) -> Void) { self.completion = completion }

    func complete(_ value: Value) { completion.take()?(value) }
}
