// SPDX-License-Identifier: Apache-2.0

/// The names of the tags that reveal a node that was restarted at another address.
///
/// Its new run takes the name over as soon as the old one misses a probe. Otherwise the name stays
/// taken until the old run is declared dead and forgotten, which takes about a minute.
public struct SuccessionTags: Sendable, Equatable {
    /// The tag whose value is the same in all runs of a node.
    public var identity: String
    /// The tag with a decimal number that each run raises.
    public var generation: String

    /// Creates the names.
    public init(identity: String, generation: String) {
        self.identity = identity
        self.generation = generation
    }

    /// Whether tags are those of a later run than others; a run without a generation is the first.
    func areLater(_ tags: [String: String], than earlier: [String: String]) -> Bool {
        guard let id = tags[identity], id == earlier[identity],
            let number = tags[generation].flatMap({ UInt64($0) })
        else { return false }
        return number > earlier[generation].flatMap { UInt64($0) } ?? 0
    }
}
