// SPDX-License-Identifier: Apache-2.0

package import Faults

// Access rules as Kafka's messages have them: a principal is `User:NAME` or `Group:NAME`, everything else
// a code.
extension AccessRule {
    /// The principal of a rule for Kafka's text; `nil` for an unknown type.
    package static func principal(inKafkaText text: String) -> String? {
        Principal.namesGroup(text) ? text : text.removingBytes(prefix: Principal.typePrefix)
    }

    /// Reads and checks a rule.
    package init(
        resourceType: Int8, name: String, patternType: Int8, principal text: String, host: String,
        operation code: Int8, permissionType: Int8
    ) throws(Fault) {
        guard let kind = ResourceKind(rawValue: UInt8(clamping: resourceType)) else {
            throw Fault(
                .invalidArgument, "ACLs are not supported for resource type \(resourceType)")
        }
        // 3 is literal, 4 prefixed; ANY and MATCH are for filters.
        guard (3...4).contains(patternType) else {
            throw Fault(
                .invalidArgument, "the pattern type must be LITERAL or PREFIXED, not \(patternType)"
            )
        }
        guard let operation = Operation(rawValue: UInt8(clamping: code)) else {
            throw Fault(.invalidArgument, "unsupported operation \(code)")
        }
        guard let effect = Effect(rawValue: UInt8(clamping: permissionType)) else {
            throw Fault(
                .invalidArgument, "the permission type must be ALLOW or DENY, not \(permissionType)"
            )
        }
        guard let principal = Self.principal(inKafkaText: text) else {
            throw Fault(.invalidArgument, "a principal must have the form User:NAME or Group:NAME")
        }
        self.init(
            effect, principal, operation, on: kind, Pattern(name, isPrefix: patternType == 4),
            from: host)
        isForGroup = Principal.namesGroup(text)
        try check()
    }
}
