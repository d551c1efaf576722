// SPDX-License-Identifier: Apache-2.0

import Bytes
import CommitLog
import NIOCore
import TestSupport
import Testing

@testable import Peers

@Suite("The handshake between servers")
struct HandshakeTests {
    private static let key = Array(0..<32 as Range<UInt8>)
    private static let otherKey = Array(32..<64 as Range<UInt8>)

    /// Both sides, and the frames that were exchanged.
    private struct Pair {
        var dialler: Handshake
        var listener: Handshake
        var toListener: [Frame] = []
        var toDialler: [Frame] = []

        init(_ dialler: Handshake, _ listener: Handshake) {
            self.dialler = dialler
            self.listener = listener
        }

        /// Exchanges frames until none are left.
        mutating func run() throws(Handshake.Refusal) {
            var forth = [dialler.opening].compactMap { $0?.frame }
            while !forth.isEmpty {
                toListener += forth
                var back: [Frame] = []
                for frame in forth { back += try listener.receive(frame).map(\.frame) }
                toDialler += back
                forth = []
                for frame in back { forth += try dialler.receive(frame).map(\.frame) }
            }
        }
    }

    private static func hello(_ server: UInt32, nonce: UInt128 = 1) -> Hello {
        Hello(identity: .member(server), nonce: nonce)
    }

    private static func pair(
        _ first: Hello = hello(1), keys: [[UInt8]] = [key], _ second: Hello = hello(2),
        otherKeys: [[UInt8]] = [key], judge: @escaping (PeerIdentity) -> String? = { _ in nil }
    ) -> Pair {
        Pair(
            .dialling(first, keys: PeerKeys(keys), judge: { _ in nil }),
            .listening(second, keys: PeerKeys(otherKeys), judge: judge))
    }

    private func refusal(of pair: Pair) -> String? {
        var pair = pair
        do throws(Handshake.Refusal) {
            try pair.run()
            return nil
        } catch {
            #expect(!pair.dialler.isDone || !pair.listener.isDone)
            return error.reason
        }
    }

    @Test("ends with both identities", arguments: [true, false])
    func success(hasKeys: Bool) throws {
        var pair = Self.pair(
            keys: hasKeys ? [Self.key] : [], otherKeys: hasKeys ? [Self.key] : [])
        try pair.run()
        #expect(pair.dialler.isDone && pair.listener.isDone)
        #expect(pair.dialler.other?.identity == .member(2))
        #expect(pair.listener.other?.identity == .member(1))
    }

    @Test("has the same bytes as ever")
    func golden() throws {
        let files = GoldenFiles("../Golden")
        let first = try frames(in: files.bytes("handshake-dialler"))
        let second = try frames(in: files.bytes("handshake-listener"))
        let hellos = try (Hello(decoding: first[0].payload), Hello(decoding: second[0].payload))
        #expect(hellos.0.identity.name == "cordwood-a1b2c3")
        #expect(hellos.0.identity.store == 0x1011_1213_1415_1617_1819_1a1b_1c1d_1e1f)
        #expect(hellos.0.identity.start.mark == 0x1122_3344_5566_7788)
        #expect(hellos.0.expectedServer == 2)
        #expect(hellos.0.expectedStore == hellos.1.identity.store)
        #expect(hellos.1.identity.release == "1.2.4")
        var pair = Self.pair(hellos.0, hellos.1)
        try pair.run()
        #expect(try pair.toListener.flatMap(\.bytes) == files.bytes("handshake-dialler"))
        #expect(try pair.toDialler.flatMap(\.bytes) == files.bytes("handshake-listener"))
    }

    @Test("tells the earlier starts of a server, after all that earlier releases read")
    func lineage() throws {
        let whole = Hello(
            identity: .member(
                1, lineage: (1...64).map { .init(incarnation: $0, mark: ~$0) }),
            nonce: 1)
        #expect(whole.encoded.count <= Frame.handshakeSizeMax)
        #expect(try Hello(decoding: EntryBytes(copying: whole.encoded)) == whole)
        for start in [whole, Self.hello(1)] {
            var named = start
            named.identity.clusterName = String(repeating: "c", count: 64)
            named.identity.address = String(repeating: "h", count: 253) + ":8402"
            #expect(named.encoded.starts(with: start.encoded))
            #expect(named.encoded.count <= Frame.handshakeSizeMax)
            // A later release appends more.
            #expect(try Hello(decoding: EntryBytes(copying: named.encoded + [1, 2])) == named)
        }
        let early = Self.hello(1)
        #expect(whole.encoded.starts(with: early.encoded))
        #expect(try Hello(decoding: EntryBytes(copying: early.encoded)) == early)
        let addressWithoutName = early.encoded + [0, 0, 0, 0, 1, 104]
        #expect(try Hello(decoding: EntryBytes(copying: addressWithoutName)) == early)
        for flaw in [[1], [1, 2, 3], [0, 0, 1, 99], [65] + Array(repeating: 0, count: 65 * 16)]
            as [[UInt8]]
        {
            #expect(throws: FrameFlaw.malformed("a hello")) {
                try Hello(decoding: EntryBytes(copying: early.encoded + flaw))
            }
        }
    }

    @Test("needs any common key")
    func keys() {
        let (a, b) = (Self.key, Self.otherKey)
        #expect(refusal(of: Self.pair(keys: [a, b], otherKeys: [b])) == nil)
        #expect(refusal(of: Self.pair(keys: [b], otherKeys: [a, b])) == nil)
        let different = refusal(of: Self.pair(keys: [a], otherKeys: [b]))
        #expect(different?.contains("no key in common") == true)
        for keys in [([a], []), ([], [a])] as [([[UInt8]], [[UInt8]])] {
            let missing = refusal(of: Self.pair(keys: keys.0, otherKeys: keys.1))
            #expect(missing?.contains("has no key") == true)
        }
    }

    @Test("ends for good only by the word of a server that has proven its key")
    func dismissal() throws {
        var pair = Self.pair()
        let dismissal = Handshake.Reply(kind: .dismissal, payload: [65]).frame
        let early = #expect(throws: Handshake.Refusal.self) {
            try pair.dialler.receive(dismissal)
        }
        #expect(early == Handshake.Refusal(reason: "A", isReceived: true))
        let hello = try #require(pair.dialler.opening?.frame)
        for reply in try pair.listener.receive(hello) {
            _ = try pair.dialler.receive(reply.frame)
        }
        let late = #expect(throws: Handshake.Refusal.self) {
            try pair.dialler.receive(dismissal)
        }
        #expect(late == Handshake.Refusal(reason: "A", isReceived: true, isFinal: true))
    }

    @Test("refuses a proof of another connection, or the other side's own")
    func replay() throws {
        var old = Self.pair()
        try old.run()
        for proof in [old.toListener[1], old.toDialler[1]] {
            var listener = Handshake.listening(
                Self.hello(2, nonce: 9), keys: PeerKeys([Self.key]), judge: { _ in nil })
            _ = try listener.receive(old.toListener[0])
            #expect(throws: Handshake.Refusal.self) { try listener.receive(proof) }
        }
        var reflected = Handshake.listening(
            Self.hello(2), keys: PeerKeys([Self.key]), judge: { _ in nil })
        let replies = try reflected.receive(old.toListener[0])
        #expect(throws: Handshake.Refusal.self) { try reflected.receive(replies[1].frame) }
    }

    @Test("refuses servers that do not belong together")
    func strangers() {
        var other = Self.hello(2)
        other.identity.cluster = 5
        #expect(refusal(of: Self.pair(other))?.contains("belongs to the cluster") == true)

        var copy = Self.hello(1)
        copy.identity.store = PeerIdentity.store(of: 2)
        #expect(refusal(of: Self.pair(copy))?.contains("copies of the same data directory") == true)

        var seeker = Self.hello(1)
        seeker.expectedServer = 3
        #expect(refusal(of: Self.pair(seeker))?.contains("expects server 3") == true)
        seeker.expectedServer = 2
        #expect(refusal(of: Self.pair(seeker)) == nil)
        seeker.expectedStore = 77
        #expect(refusal(of: Self.pair(seeker))?.contains("expects store id") == true)

        var future = Self.hello(1)
        future.identity.versions = 2...4
        #expect(refusal(of: Self.pair(future))?.contains("protocol versions 2 to 4") == true)

        #expect(refusal(of: Self.pair { "\($0.name) is old" }) == "node-1 is old")
    }

    @Test("takes in a server without a cluster, and one that calls itself")
    func newcomers() {
        let new = Hello(identity: .newcomer(), nonce: 1)
        #expect(refusal(of: Self.pair(new)) == nil)
        #expect(refusal(of: Self.pair(Self.hello(2, nonce: 3), Self.hello(2))) == nil)
    }

    @Test("passes a refusal on with its reason")
    func refused() {
        var dialler = Self.pair().dialler
        let frame = Handshake.Reply(kind: .refusal, payload: Array("too old".utf8)).frame
        #expect(throws: Handshake.Refusal(reason: "too old", isReceived: true)) {
            try dialler.receive(frame)
        }
    }

    @Test("refuses every truncated, changed or misplaced frame")
    func damaged() throws {
        var whole = Self.pair()
        try whole.run()
        for (number, frame) in whole.toListener.enumerated() {
            let bytes = frame.payload.array
            for index in bytes.indices {
                for changed in [Array(bytes[..<index]), bytes.turned(at: index)] {
                    var listener = Self.pair().listener
                    #expect(throws: Handshake.Refusal.self) {
                        for earlier in whole.toListener[..<number] {
                            _ = try listener.receive(earlier)
                        }
                        let damaged = Frame(
                            kind: frame.kind, payload: EntryBytes(copying: changed))
                        _ = try listener.receive(damaged)
                        _ = try listener.receive(whole.toListener[1])
                    }
                    #expect(!listener.isDone)
                }
            }
        }
        for kind in [Frame.Kind.proof, .welcome, .messages, .note, .call, .ping] {
            var listener = Self.pair().listener
            #expect(throws: Handshake.Refusal.self) {
                try listener.receive(Handshake.Reply(kind: kind).frame)
            }
        }
    }
}

extension Handshake.Reply {
    /// The frame as it arrives.
    var frame: Frame { Frame(kind: kind, payload: EntryBytes(copying: payload)) }
}

extension Frame {
    /// The frame as it is sent.
    fileprivate var bytes: [UInt8] { ByteBuffer.frame(kind, payload.array).array }
}

extension [UInt8] {
    /// The bytes with one changed.
    fileprivate func turned(at index: Int) -> [UInt8] {
        var bytes = self
        bytes[index] ^= 0x41
        return bytes
    }
}
