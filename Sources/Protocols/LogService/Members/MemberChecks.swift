// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import LogAPI

/// Validation and limits of gossip requests.
enum MemberChecks {
    /// Addresses in one join request.
    static let addressesMax = 64
    /// Bytes of one address.
    static let addressSizeMax = 300
    /// Bytes of a member's name.
    static let nameSizeMax = 255
    /// Members in the filter of a query.
    static let queryMembersMax = 64
    /// Tags in the filter of a query.
    static let queryTagsMax = 16
    /// Members that relay a response.
    static let relayFactorMax = 8
    /// The timeout of a query, in milliseconds.
    static let timeoutMax: Int64 = 60_000

    static func name(_ text: String) throws(Fault) -> String {
        guard !text.isEmpty else { throw Fault(.invalidArgument, "the member name is missing") }
        guard text.utf8.count <= nameSizeMax else {
            throw Fault(.invalidArgument, "a member name can have at most \(nameSizeMax) bytes")
        }
        return text
    }

    /// Parses the statuses of a filter.
    static func statuses(_ texts: [String]) throws(Fault) -> [ClusterMember.Status] {
        guard texts.count <= 16 else { throw Fault(.invalidArgument, "more than 16 statuses") }
        var statuses: [ClusterMember.Status] = []
        for text in texts {
            guard let status = ClusterMember.Status(rawValue: text) else {
                throw Fault(
                    .invalidArgument,
                    "the member status must be alive, leaving, left or failed, not '\(text)'")
            }
            statuses.append(status)
        }
        return statuses
    }

    static func addresses(_ texts: [String]) throws(Fault) -> [String] {
        guard (1...addressesMax).contains(texts.count) else {
            throw Fault(
                .invalidArgument,
                "a join requires 1 to \(addressesMax) addresses, not \(texts.count)")
        }
        guard texts.allSatisfy({ $0.utf8.count <= addressSizeMax }) else {
            throw Fault(.invalidArgument, "an address can have at most \(addressSizeMax) bytes")
        }
        return texts
    }

    /// The timeout of a request; `nil` for the server's default.
    static func timeout(_ milliseconds: Int64) throws(Fault) -> Duration? {
        guard (0...timeoutMax).contains(milliseconds) else {
            throw Fault(
                .invalidArgument, "timeout_ms must be 0 to \(timeoutMax), not \(milliseconds)")
        }
        return milliseconds == 0 ? nil : .milliseconds(milliseconds)
    }

    static func action(_ action: Cordwood_V1_KeyAction) throws(Fault) -> KeyAction {
        switch action {
        case .install: .install
        case .use: .use
        case .remove: .remove
        case .unspecified, .UNRECOGNIZED:
            throw Fault(.invalidArgument, "action must be install, use or remove")
        }
    }

    /// Validates the query of a request.
    static func query(_ request: Cordwood_V1_QueryMembersRequest) throws(Fault) -> MemberQuery {
        guard !request.name.isEmpty else {
            throw Fault(.invalidArgument, "the query has no name")
        }
        guard request.members.count <= queryMembersMax, request.tags.count <= queryTagsMax else {
            throw Fault(
                .invalidArgument,
                "a query can specify at most \(queryMembersMax) members and \(queryTagsMax) tags")
        }
        guard (0...relayFactorMax).contains(Int(request.relayFactor)) else {
            throw Fault(
                .invalidArgument,
                "relay_factor must be 0 to \(relayFactorMax), not \(request.relayFactor)")
        }
        return MemberQuery(
            name: request.name, payload: request.payloadBytes, members: request.members,
            tags: request.tags.sorted { $0.key < $1.key }.map {
                MemberQuery.TagFilter(tag: $0.key, expression: $0.value)
            },
            wantsAcknowledgements: request.acknowledge,
            relayFactor: UInt8(clamping: request.relayFactor),
            timeout: try timeout(request.timeoutMs))
    }
}
