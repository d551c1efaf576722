// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CommitLog

/// The first frame of each side: its identity, and the server that it expects.
///
/// Big-endian:
///
/// ```
///  at size field                      at size field
///   0   4  magic "CWPR"               45   8  incarnation
///   4   2  lowest version spoken      53   8  random mark of the incarnation
///   6   2  highest version spoken     61  16  nonce
///   8   1  flags: 0 has a cluster     77   4  number of the expected server; 0: any
///   9  16  cluster; zero if none      81  16  store of the expected server; 0: any
///  25   4  server number; 0: none     97   …  name, release: 2 length, UTF-8
///  29  16  store                      …   1  number of earlier starts, at most 64
///                                     …  16  each: incarnation, mark
///                                     …   …  cluster name, address: 2 length, UTF-8
///                                           later versions may append fields
/// ```
///
/// A hello may end after the release, and after the earlier starts.
struct Hello: Sendable, Equatable {
    private static let magicValue: UInt32 = 0x4357_5052
    /// The maximum size of the names and of the release.
    private static let textSizeMax = 64
    /// The maximum size of the address: that of a host name, and a port.
    private static let addressSizeMax = 300

    var identity: PeerIdentity
    /// A random number for this connection.
    var nonce: UInt128
    /// The number of the expected server; 0 for any.
    var expectedServer: UInt32 = 0
    /// The store of the expected server; 0 for any.
    var expectedStore: UInt128 = 0

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(Self.magicValue)
        bytes.appendBigEndian(identity.versions.lowerBound)
        bytes.appendBigEndian(identity.versions.upperBound)
        bytes.append(identity.cluster == nil ? 0 : 1)
        bytes.appendBigEndian(identity.cluster ?? 0)
        bytes.appendBigEndian(identity.server)
        bytes.appendBigEndian(identity.store)
        bytes.appendBigEndian(identity.start.incarnation)
        bytes.appendBigEndian(identity.start.mark)
        bytes.appendBigEndian(nonce)
        bytes.appendBigEndian(expectedServer)
        bytes.appendBigEndian(expectedStore)
        bytes.append(text: identity.name, sizeMax: Self.textSizeMax)
        bytes.append(text: identity.release, sizeMax: Self.textSizeMax)
        guard !identity.lineage.isEmpty || !identity.clusterName.isEmpty else { return bytes }
        bytes.append(UInt8(identity.lineage.count))
        for start in identity.lineage {
            bytes.appendBigEndian(start.incarnation)
            bytes.appendBigEndian(start.mark)
        }
        guard !identity.clusterName.isEmpty else { return bytes }
        bytes.append(text: identity.clusterName, sizeMax: Self.textSizeMax)
        bytes.append(text: identity.address, sizeMax: Self.addressSizeMax)
        return bytes
    }
}

extension Hello {
    /// Decodes the first frame of another server.
    init(decoding payload: EntryBytes) throws(FrameFlaw) {
        var reader = ByteReader(payload.array)
        guard (try? reader.integer()) == Self.magicValue else { throw .malformed("no hello") }
        guard let lowest: UInt16 = try? reader.integer(),
            let highest: UInt16 = try? reader.integer(),
            lowest <= highest,
            let flags: UInt8 = try? reader.integer(), flags <= 1,
            let cluster: UInt128 = try? reader.integer(),
            let server: UInt32 = try? reader.integer(),
            let store: UInt128 = try? reader.integer(),
            let incarnation: UInt64 = try? reader.integer(),
            let mark: UInt64 = try? reader.integer(), let nonce: UInt128 = try? reader.integer(),
            let expectedServer: UInt32 = try? reader.integer(),
            let expectedStore: UInt128 = try? reader.integer(),
            let name = reader.text(sizeMax: Self.textSizeMax),
            let release = reader.text(sizeMax: Self.textSizeMax),
            let lineage = Self.lineage(&reader)
        else { throw .malformed("a hello") }
        self.init(
            identity: PeerIdentity(
                cluster: flags == 1 ? cluster : nil, server: server, store: store,
                start: PeerIdentity.Start(incarnation: incarnation, mark: mark), lineage: lineage,
                name: name, release: release, versions: lowest...highest),
            nonce: nonce, expectedServer: expectedServer, expectedStore: expectedStore)
        guard !reader.isAtEnd else { return }
        guard let clusterName = reader.text(sizeMax: Self.textSizeMax),
            let address = reader.text(sizeMax: Self.addressSizeMax)
        else { throw .malformed("a hello") }
        // An address is only sent with a cluster name.
        guard !clusterName.isEmpty else { return }
        identity.clusterName = clusterName
        identity.address = address
    }

    private static func lineage(_ reader: inout ByteReader) -> [PeerIdentity.Start]? {
        guard !reader.isAtEnd else { return [] }
        guard let count: UInt8 = try? reader.integer(), count <= PeerIdentity.lineageMax else {
            return nil
        }
        var lineage: [PeerIdentity.Start] = []
        for _ in 0..<count {
            guard let incarnation: UInt64 = try? reader.integer(),
                let mark: UInt64 = try? reader.integer()
            else { return nil }
            lineage.append(PeerIdentity.Start(incarnation: incarnation, mark: mark))
        }
        return lineage
    }
}
