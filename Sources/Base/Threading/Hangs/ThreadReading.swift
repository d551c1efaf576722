// SPDX-License-Identifier: Apache-2.0

/// The state of a watched thread at one moment.
package struct ThreadReading: Sendable, Equatable {
    /// The part that a thread plays, with its name for messages.
    package enum Role: Sendable, Equatable {
        /// No other thread can do its work.
        case sole(String)
        /// A thread of a pool, whose jobs may take long.
        case pooled(String)

        package var name: String {
            switch self {
            case .sole(let name), .pooled(let name): name
            }
        }
    }

    package enum Activity: Sendable, Equatable {
        /// The thread waits for work, or for another watched thread.
        case waiting
        /// The thread computes, or waits for a lock.
        case working
        /// The thread is in a file operation.
        case callingDisk
    }

    package var id: Int
    package var role: Role
    /// Rises whenever an activity begins.
    package var step: UInt64
    package var activity: Activity
    /// The time that the thread has run on a processor.
    package var processorTime: Duration

    package init(id: Int, role: Role, step: UInt64, activity: Activity, processorTime: Duration) {
        self.id = id
        self.role = role
        self.step = step
        self.activity = activity
        self.processorTime = processorTime
    }
}
