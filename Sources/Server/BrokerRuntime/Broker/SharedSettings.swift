// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import Synchronization

/// A server's values of the settings that must agree across its cluster.
///
/// This is a reference, since a reload changes some of them while the broker runs. Any thread may
/// call.
public final class SharedSettings: Sendable, Equatable {
    private let state: Mutex<[TopicOverride]>

    /// Settings with these values.
    public init(_ values: [TopicOverride] = []) { state = Mutex(values) }

    /// The present values.
    public var values: [TopicOverride] {
        get { state.withLock { $0 } }
        set { state.withLock { $0 = newValue } }
    }

    /// Compares the present values.
    public static func == (left: SharedSettings, right: SharedSettings) -> Bool {
        left.values == right.values
    }
}
