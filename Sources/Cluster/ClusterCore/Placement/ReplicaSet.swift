// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Faults

/// The servers on which the replicas of a partition are wanted.
public struct ReplicaSet: Sendable, Equatable {
    /// The servers whose replicas vote; the first should lead.
    public var voters: [UInt32]
    /// The servers whose replicas receive all records and have no vote.
    public var learners: [UInt32]

    /// The most replicas of a partition.
    public static let countMax = 7

    /// A set of these servers.
    public init(voters: [UInt32], learners: [UInt32] = []) {
        self.voters = voters
        self.learners = learners
    }

    /// All servers, voters first.
    public var servers: [UInt32] { voters + learners }

    /// Throws unless there is a voter, at most ``countMax`` replicas, and each on its own server.
    package func check() throws(Fault) {
        guard !voters.isEmpty, servers.count <= Self.countMax else {
            throw Fault(
                .invalidArgument,
                "a partition must have 1 to \(Self.countMax) replicas including a voter, not "
                    + "\(voters.count) voters and \(learners.count) learners")
        }
        guard servers.sorted().isAscending else {
            throw Fault(.invalidArgument, "a server cannot have two replicas of the same partition")
        }
    }
}

extension ReplicaSet: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        voters = try reader.read()
        learners = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(voters)
        bytes.write(learners)
    }
}

extension Collection where Element: Comparable {
    /// Whether each element is greater than the one before.
    var isAscending: Bool { zip(self, dropFirst()).allSatisfy { $0 < $1 } }
}
