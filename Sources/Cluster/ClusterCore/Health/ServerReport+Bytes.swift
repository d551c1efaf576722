// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The bytes of a report that one server sends to another.
///
/// ```
/// at size field
///  0   1  version = 1
///  1   8  wall clock, in milliseconds since the Unix epoch
///  9   1  disk: 0 has room, 1 low, 2 full
/// 10  16  free and total bytes of the disk
/// 26   1  1 if the server lacks seeds
/// 27   …  text: why gossip does not run, or empty
///      …  list of leaderships: topic id, u32 partition, u64 term, list of followers: u32 server,
///         u8 1 for a voter, u8 1 if it is in sync, u64 missing entries
///      …  list of failures: topic id, u32 partition, text
///      …  list of refusals: text name, text reason
///      …  list of servers with old copies of their data: u32
///      …  1 clients without TLS: 0 refused, 1 tls.mode is optional, 2 taken from other machines
///      …  list of bytes: SHA-256 of the public key in the server's certificate, or empty
///      …  list of bytes: SHA-256 of the files with its own access rules, or empty
///      …  list of client ports: text name, u8 1 if it requires authentication
///      …  settings: the topic defaults of its configuration
///      …  settings: the values of its configuration that must agree across the cluster
///      …  list of refused copies of members: text name, text reason
///      …  list of failures of compaction: topic id, u32 partition, text
///      …  list of delayed purges: topic id, u32 partition, list of servers: u32
///      …  list of limits: text name, u16 percent in use, text remedy
///      …  list of failed issuers: text name, text reason, u8 1 if earlier keys are in use
///      …  list of share groups with blocked dead letters: text id, text reason
///      …  1 if a bucket follows, else 0: i64 interval of points and i64 uptime in milliseconds,
///         u64 bytes to upload, list of failures: text, list of lost objects: topic id,
///         u32 partition, text
///      …  list of failures of mirrors: text
///      …  list of running servers to which it cannot connect: u32
///      …  three lists of servers, u32: with links that lose large packets, that only connect to it,
///         and that it only connects to
///      …  1 if its disk is slow, else 0: u32 milliseconds of a sync
/// ```
///
/// Each release may append fields. A report can therefore end after any field from the refusals on.
extension ServerReport: ByteCodable {
    private static let version: UInt8 = 1
    /// The latest plausible time; sums with it cannot overflow.
    private static let timeMax: Int64 = 1 << 53

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard try reader.read(UInt8.self) >= Self.version else { throw ByteReader.Malformed() }
        self.init(time: try reader.read())
        guard (0...Self.timeMax).contains(time) else { throw ByteReader.Malformed() }
        disk = try reader.read()
        freeBytes = try reader.read()
        totalBytes = try reader.read()
        lacksSeeds = try reader.read()
        gossipTrouble = try reader.read()
        leaderships = try reader.read()
        failures = try reader.read()
        refusals = try reader.read()
        if !reader.isAtEnd { oldCopies = try reader.read() }
        if !reader.isAtEnd { plaintext = Plaintext(rawValue: try reader.read()) ?? .refused }
        if !reader.isAtEnd { key = try reader.readSized() }
        if !reader.isAtEnd { ruleFiles = try reader.readSized() }
        if !reader.isAtEnd { clientPorts = try reader.read() }
        if !reader.isAtEnd {
            let defaults = try reader.readSettings()
            topicDefaults = defaults.isEmpty ? nil : defaults
        }
        if !reader.isAtEnd { sharedSettings = try reader.readSettings() }
        if !reader.isAtEnd { copies = try reader.read() }
        if !reader.isAtEnd { cleaningFailures = try reader.read() }
        if !reader.isAtEnd { delayedPurges = try reader.read() }
        if !reader.isAtEnd { limits = try reader.read() }
        if !reader.isAtEnd { issuerFailures = try reader.read() }
        if !reader.isAtEnd { deadLetterFailures = try reader.read() }
        if !reader.isAtEnd { bucket = try reader.read() }
        if !reader.isAtEnd { mirrorFailures = try reader.read() }
        if !reader.isAtEnd { cutLinks = try reader.read() }
        if !reader.isAtEnd { linkFaults = try reader.read() }
        if !reader.isAtEnd { slowSyncTime = try reader.read() }
        // Skip the fields of later releases.
        _ = reader.rest()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Self.version)
        bytes.write(time)
        bytes.write(disk)
        bytes.write(freeBytes)
        bytes.write(totalBytes)
        bytes.write(lacksSeeds)
        bytes.write(gossipTrouble.shortened)
        bytes.write(leaderships)
        bytes.write(failures)
        bytes.write(refusals)
        bytes.write(oldCopies)
        bytes.write(plaintext.rawValue)
        bytes.write(sized: key)
        bytes.write(sized: ruleFiles ?? [])
        bytes.write(clientPorts)
        bytes.write(settings: topicDefaults ?? [])
        bytes.write(
            settings: sharedSettings.map { TopicOverride(name: $0.name, value: $0.value.shortened) }
        )
        bytes.write(copies)
        bytes.write(cleaningFailures)
        bytes.write(delayedPurges)
        bytes.write(limits)
        bytes.write(issuerFailures)
        bytes.write(deadLetterFailures)
        bytes.write(bucket)
        bytes.write(mirrorFailures.map(\.shortened))
        bytes.write(cutLinks)
        bytes.write(linkFaults)
        bytes.write(slowSyncTime)
    }
}

extension ServerReport {
    /// The report's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Decodes a report; `nil` if it is malformed.
    public init?(_ bytes: [UInt8]) { self.init(decoding: bytes) }
}

// MARK: - The elements of a report

extension ServerReport.Disk: ByteCodable {}

extension ServerReport.Leadership: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topic = try reader.read()
        partition = try reader.read()
        term = try reader.read()
        followers = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(topic)
        bytes.write(partition)
        bytes.write(term)
        bytes.write(followers)
    }
}

extension ServerReport.Follower: ByteCodable {
    /// A limit with which sums cannot overflow.
    private static let missingCountMax: UInt64 = 1 << 48

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.read()
        isVoter = try reader.read()
        isInSync = try reader.read()
        missingCount = min(try reader.read(), Self.missingCountMax)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(server)
        bytes.write(isVoter)
        bytes.write(isInSync)
        bytes.write(missingCount)
    }
}

extension ServerReport.Failure: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topic = try reader.read()
        partition = try reader.read()
        reason = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(topic)
        bytes.write(partition)
        bytes.write(reason.shortened)
    }
}

extension ServerReport.Refusal: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        reason = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name.shortened)
        bytes.write(reason.shortened)
    }
}

extension ServerReport.ClientPort: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        requiresAuthentication = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name.shortened)
        bytes.write(requiresAuthentication)
    }
}

extension ServerReport.DelayedPurge: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topic = try reader.read()
        partition = try reader.read()
        servers = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(topic)
        bytes.write(partition)
        bytes.write(servers)
    }
}

extension LimitUsage: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        limit = try reader.read()
        percent = try reader.read()
        remedy = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(limit)
        bytes.write(percent)
        bytes.write(remedy)
    }
}

extension IssuerFailure: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        issuer = try reader.read()
        reason = try reader.read()
        hasKeys = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(issuer)
        bytes.write(reason.shortened)
        bytes.write(hasKeys)
    }
}

extension DeadLetterFailure: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        reason = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(group.shortened)
        bytes.write(reason.shortened)
    }
}

extension BucketReport: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        pointInterval = try reader.read()
        uptime = try reader.read()
        backlog = try reader.read()
        failures = try reader.read()
        lostObjects = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(pointInterval)
        bytes.write(uptime)
        bytes.write(backlog)
        bytes.write(failures.map(\.shortened))
        bytes.write(lostObjects)
    }
}

extension String {
    /// The first 1000 bytes.
    package var shortened: String { String(decoding: utf8.prefix(1000), as: UTF8.self) }
}
