// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Disk
package import Faults

// The files that record a data directory's membership in its cluster.
extension DataDirectory {
    /// The file that records the server's membership in its cluster.
    static let membershipName = "cluster.id"
    /// The file that records which cluster this server has agreed to join.
    ///
    /// The cluster is identified by the store id of its founding server.
    static let promiseName = "cluster.promise"
    /// The file that lists the servers that were declared permanently lost.
    static let lostServersName = "cluster.lost"
    private static let promiseHeader = "cordwood-promise-1"
    private static let lostServersHeader = "cordwood-lost-1"

    private func file(_ name: String) -> LineFile { LineFile(name, in: path, on: fileSystem) }

    /// Whether another directory is now at this path, as after a remount.
    ///
    /// The directory counts as replaced if `store.id` is missing or has a foreign id. The
    /// directory's previous id is accepted too, because `store.id` still has that id while
    /// ``DamagedStore`` replaces the directory's content.
    private var isReplaced: Bool {
        // An unreadable `store.id` is no evidence that the directory was replaced.
        do throws(Fault) {
            let found = try file(StoreIDFile.fileName).read(as: StoreIDFile.init)?.id
            return found != storeID && found?.successor != storeID
        } catch {
            return false
        }
    }

    /// Replaces a file; throws if a different directory is now at this path.
    func write(_ lines: [String], to name: String) throws(Fault) {
        guard !isReplaced else {
            throw Fault(.storageFailed, "\(path) is no longer this server's data directory")
        }
        do throws(FileError) {
            try file(name).write(lines)
        } catch {
            throw Fault(error)
        }
    }

    /// Reads `cluster.id`.
    package func readMembership() throws(Fault) -> StoreMembership? {
        try file(Self.membershipName).read { StoreMembership($0) }
    }

    /// Replaces `cluster.id`.
    package func write(_ membership: StoreMembership) throws(Fault) {
        try write(membership.lines, to: Self.membershipName)
    }

    /// Reads `cluster.promise`, which names the founder of the cluster that this server has agreed
    /// to join.
    ///
    /// Once `cluster.id` exists, the server has joined. Damage to `cluster.promise` is then
    /// ignored.
    package func readPromise() throws(Fault) -> StoreID? {
        let promise = file(Self.promiseName)
        guard try file(Self.membershipName).readLines() != nil else {
            return try promise.read(as: Self.promise)
        }
        return try promise.readLines().flatMap(Self.promise)
    }

    /// Parses the lines of `cluster.promise`: a header, and the store id of the cluster's founder.
    static func promise(in lines: [Substring]) -> StoreID? {
        lines.count == 2 && lines[0] == promiseHeader ? StoreID(text: String(lines[1])) : nil
    }

    /// Creates `cluster.promise`, which commits this server to joining the founder's cluster.
    package func write(promise founder: StoreID) throws(Fault) {
        try write([Self.promiseHeader, founder.text], to: Self.promiseName)
    }

    /// Reads the servers that were declared permanently lost from `cluster.lost`.
    package func readLostServers() throws(Fault) -> Set<UInt32> {
        try file(Self.lostServersName).read(as: Self.lostServers) ?? []
    }

    /// Parses `cluster.lost`: a header line, and a line for each server that was declared lost.
    static func lostServers(in lines: [Substring]) -> Set<UInt32>? {
        let numbers = lines.dropFirst().compactMap { UInt32($0) }
        return lines.first == lostServersHeader[...] && numbers.count == lines.count - 1
            ? Set(numbers) : nil
    }

    /// Replaces `cluster.lost`.
    package func writeLostServers(_ servers: Set<UInt32>) throws(Fault) {
        try write(
            [Self.lostServersHeader] + servers.sorted().map(String.init), to: Self.lostServersName)
    }

    /// The feature level in `store.id`; levels below 3 are reported as 3.
    package func readFeatureLevel() throws(Fault) -> UInt16 {
        try file(StoreIDFile.fileName).read(as: StoreIDFile.init)?.featureLevel
            ?? StoreIDFile.firstFormatLevel
    }

    /// Records a feature level in `store.id`; the directory may then contain that level's file
    /// formats.
    package func write(featureLevel: UInt16) throws(Fault) {
        try write(
            StoreIDFile(id: storeID, featureLevel: featureLevel).lines, to: StoreIDFile.fileName)
    }
}
