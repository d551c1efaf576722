// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
package import CommitLog
internal import Records

/// The keys of a cluster's objects in the bucket.
///
/// ```
/// CLUSTER/identity-TOKEN
/// CLUSTER/label
/// CLUSTER/claims/CLUSTER-NUMBER
/// CLUSTER/points/NUMBER-RANDOM
/// CLUSTER/heirs/CLUSTER
/// CLUSTER/logs/TOPIC_ID-N/TERM-SEQUENCE-RANDOM.segment|tail|page|manifest
/// ```
///
/// Numbers have a fixed width, so keys sort in numeric order.
package struct ObjectKeys: Sendable {
    /// The kinds of objects in the folder of a log.
    package enum Kind: String, Sendable, CaseIterable {
        case segment, tail, page, manifest
    }

    package let cluster: StoreID

    package init(of cluster: StoreID) { self.cluster = cluster }

    /// The key prefix of all the cluster's objects.
    var root: String { "\(cluster.text)/" }
    /// The key of the object with the cluster's name and restore point interval.
    package var label: String { "\(cluster.text)/label" }
    /// The key prefix of other clusters' ownership claims on this cluster's folder.
    package var claims: String { "\(cluster.text)/claims/" }
    /// The key prefix of the restore points.
    package var points: String { "\(cluster.text)/points/" }
    /// The key prefix of the markers by which dependent clusters say that they need this cluster's
    /// objects.
    package var dependentMarkers: String { "\(cluster.text)/heirs/" }
    /// The key prefix of the objects of all logs.
    package var logs: String { "\(cluster.text)/logs/" }

    /// The key of the object by which the cluster recognizes its bucket.
    ///
    /// The key includes a random token, so that a deposed controller cannot overwrite the current
    /// object.
    package func identity(_ token: UInt64) -> String {
        "\(cluster.text)/identity-\(Hexadecimal.text(token, digits: 16))"
    }

    /// Whether a key names an identity object of this cluster, with any token.
    func isIdentity(_ key: String) -> Bool {
        UInt64(key.suffix(16), radix: 16).map(identity) == key
    }

    /// The key of another cluster's ownership claim on this cluster's folder.
    func key(of claim: ClusterFolder.Claim) -> String {
        claims + claim.owner.text + "-" + Self.decimal(claim.lastNumber, digits: 20)
    }

    /// Parses the key of another cluster's ownership claim; `nil` for any other key.
    func claim(at key: String) -> ClusterFolder.Claim? {
        let parts = key.dropFirst(claims.count).split(separator: "-")
        guard parts.count == 2, let owner = StoreID(text: String(parts[0])),
            let number = UInt64(parts[1])
        else { return nil }
        let claim = ClusterFolder.Claim(owner: owner, lastNumber: number)
        return self.key(of: claim) == key ? claim : nil
    }

    /// The key of the marker by which `cluster` says that it needs the objects in this folder.
    package func marker(ofDependent cluster: StoreID) -> String { dependentMarkers + cluster.text }

    /// The key of a restore point.
    package func point(_ name: PointName) -> String {
        points + Self.decimal(name.number, digits: 20) + "-"
            + Hexadecimal.text(name.random, digits: 16)
    }

    /// Parses the key of a restore point; `nil` for any other key.
    package func pointName(in key: String) -> PointName? {
        let parts = key.dropFirst(points.count).split(separator: "-")
        // Reject huge restore point numbers. A cluster may continue counting from a restore point
        // that it finds in the bucket, and its counter must not overflow.
        guard parts.count == 2, let number = UInt64(parts[0]), number < 1 << 62,
            let random = UInt64(parts[1], radix: 16)
        else { return nil }
        let name = PointName(number: number, random: random)
        return point(name) == key ? name : nil
    }

    /// The key prefix of a log's objects.
    package func folder(of log: LogID) -> String { logs + log.text + "/" }

    /// The key of a log's object, in the folder of the cluster that wrote the object.
    package static func key(of object: ObjectReference, _ kind: Kind, in log: LogID) -> String {
        ObjectKeys(of: StoreID(rawValue: object.cluster)).folder(of: log)
            + decimal(object.serial.term.rawValue, digits: 10) + "-"
            + decimal(object.serial.sequence, digits: 20) + "-"
            + Hexadecimal.text(object.random, digits: 16) + "." + kind.rawValue
    }

    /// Parses the key of a log's object; `nil` for a key that Cordwood would not write.
    package func object(at key: String, in log: LogID) -> ObjectReference? {
        let parts = key.dropFirst(folder(of: log).count).split { $0 == "-" || $0 == "." }
        guard parts.count == 4, let term = UInt64(parts[0]), let sequence = UInt64(parts[1]),
            let random = UInt64(parts[2], radix: 16), let kind = Kind(rawValue: String(parts[3]))
        else { return nil }
        let object = ObjectReference(
            serial: .init(term: Term(term), sequence: sequence), cluster: cluster.rawValue,
            random: random)
        return Self.key(of: object, kind, in: log) == key ? object : nil
    }

    /// Formats a number with leading zeros, to at least `digits` digits.
    private static func decimal(_ number: UInt64, digits: Int) -> String {
        String(repeating: "0", count: max(0, digits - "\(number)".count)) + "\(number)"
    }
}
