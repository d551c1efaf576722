// SPDX-License-Identifier: Apache-2.0

public import SwimCore

/// The settings of a node.
///
/// The presets match those of Serf 0.9 and 0.10.
public struct SerfSettings: Sendable, Equatable {
    /// The settings of the failure detector and its gossip.
    public var swim: SwimSettings
    /// Tags that identify the cluster: a node with a different value for any tag here is refused.
    ///
    /// A node without the tag is admitted, so that stock agents can join. Empty: admit all.
    public var commonTags: [String: String] = [:]
    /// The interval between retries of a random failed member.
    public var reconnectInterval: Duration = .seconds(30)
    /// How long a failed member is kept and retried.
    public var reconnectTimeout: Duration = .seconds(24 * 3600)
    /// How long a member that left is kept.
    public var tombstoneTimeout: Duration = .seconds(24 * 3600)
    /// The interval between checks of the two timeouts above.
    public var reapInterval: Duration = .seconds(15)
    /// How long an intent about an unknown member is kept.
    public var intentTimeout: Duration = .seconds(300)
    /// How long a command waits for its broadcast; a leave continues afterwards.
    public var broadcastTimeout: Duration = .seconds(5)
    /// How long a node responds after it has left, so that the news can spread.
    public var leaveDelay: Duration = .seconds(1)
    /// The number of past event times that are kept for deduplication: 1 to 65,536.
    public var eventBuffer = 512
    /// The number of past query times that are kept for deduplication: 1 to 65,536.
    public var queryBuffer = 512
    /// The maximum size of a user event from this node, in bytes; applies to the encoded event too.
    public var eventSizeMax = 512
    /// The maximum size of an encoded query from this node, in bytes.
    public var querySizeMax = 1024
    /// The maximum size of an encoded answer from this node, in bytes.
    public var responseSizeMax = 1024
    /// The maximum length of each gossip queue; the most transmitted messages are dropped.
    public var queueDepthMax = 4096
    /// The multiplier of the default query timeout, which is the gossip interval, times this, times
    /// the decimal digits of the number of live members.
    public var queryTimeoutMult = 16
    /// Whether members vote on a conflict over this node's name; without a majority it stops.
    public var resolvesConflicts = true
    /// The tags that reveal a node that was restarted at another address; `nil` for none.
    public var successionTags: SuccessionTags?
    /// Whether the node estimates round trips from network coordinates (Vivaldi).
    public var keepsCoordinates = true
    /// The maximum number of members of any status; further ones are refused.
    public var memberCountMax = 65_536
    /// The maximum number of intents about unknown members; further ones are dropped.
    public var intentCountMax = 4096
    /// The maximum number of commands in progress, and of received queries that wait for an answer.
    public var openCountMax = 1024

    /// Creates settings with Serf's defaults above the given memberlist settings.
    public init(swim: SwimSettings) {
        self.swim = swim
    }

    /// For members in one data centre.
    public static let lan = SerfSettings(swim: .lan)
    /// For members that are far apart.
    public static let wan = SerfSettings(swim: .wan)
    /// For members on one machine.
    public static let local = SerfSettings(swim: .local)
}
