// SPDX-License-Identifier: Apache-2.0

/// The reason why a topic that is a mirror takes no records.
package enum MirrorRefusal: Sendable {
    case readOnly
    /// Producers should try again.
    case promoting
}

extension Fault {
    /// The fault for a batch that a mirror refuses.
    package init(_ refusal: MirrorRefusal, topic: String) {
        switch refusal {
        case .readOnly:
            self.init(
                .invalidArgument, "topic \(topic) is a mirror, and read-only until it is promoted",
                hint: "Produce to its source, or run: cordwood mirror promote \(topic)")
        case .promoting:
            self.init(.unreachable, "topic \(topic) is being promoted", hint: "Try again.")
        }
        mirrorRefusal = refusal
    }
}
