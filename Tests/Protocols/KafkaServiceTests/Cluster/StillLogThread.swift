// SPDX-License-Identifier: Apache-2.0

import PartitionRuntime
import Threading

@testable import BrokerRuntime

/// Stops a broker's log thread, so that it changes nothing of what a test sets.
struct StillLogThread {
    private let gate = BlockingQueue<Void>()

    /// Returns once the thread stands still.
    init(of broker: Broker) async {
        await withCheckedContinuation { (reached: CheckedContinuation<Void, Never>) in
            // Unstructured: the inspection ends only after `resume()`.
            Task { [gate] in
                do {
                    try await broker.replicas.inspect { _ in
                        reached.resume()
                        _ = gate.takeOne()
                    }
                } catch {
                    // The thread has ended, and has not run the closure.
                    reached.resume()
                }
            }
        }
    }

    /// Lets the thread go on; a second call does nothing.
    func resume() { gate.close() }
}
