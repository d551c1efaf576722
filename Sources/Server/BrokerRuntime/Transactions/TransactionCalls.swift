// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions
internal import ControlCore
internal import Coordinators
internal import Participation
internal import Records
internal import TransactionCore

/// Asks for steps of one transactional id: ``Participation/TransactionCall``s, one after the other.
struct TransactionStepsCall: PeerCall, Equatable {
    /// A reply to each step, in order.
    struct Response: ByteCodable, Equatable {
        var replies: [TransactionReply]
    }

    static let kind = PeerCallKind.transactionSteps
    /// Longer than a coordinator lets a step wait.
    static let timeout = Duration.milliseconds(TransactionCore.waitMax + 1000)

    var calls: [TransactionCall]
}

extension TransactionStepsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        calls = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: calls) }
}

extension TransactionStepsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        replies = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: replies) }
}

/// Asks a coordinator for transactional ids: 1 for those with a transaction or 2 for all, and a u32 log;
/// or 3 and one id.
enum TransactionStatesCall: PeerCall, Equatable {
    /// Each id with its state, ascending, up to ``sizeMax``; before them 1 if more exist, else 0.
    struct Response: ByteCodable, Equatable {
        var found: [TransactionDescription]
        var hasMore = false
    }

    case list(part: UInt32, openOnly: Bool)
    case one(TransactionalID)

    static let kind = PeerCallKind.transactionStates
    static let timeout = Duration.seconds(5)
    /// The size of a response from which it gets no further id.
    static let sizeMax = 2 << 20
}

extension TransactionStatesCall {
    private enum Form: UInt8, ByteCodable {
        case open = 1
        case all = 2
        case one = 3
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Form.self) {
        case .open: self = .list(part: try reader.read(), openOnly: true)
        case .all: self = .list(part: try reader.read(), openOnly: false)
        case .one: self = .one(try reader.read())
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .list(let part, let openOnly):
            bytes.write(openOnly ? Form.open : Form.all)
            bytes.write(part)
        case .one(let id):
            bytes.write(Form.one)
            bytes.write(id)
        }
    }
}

extension TransactionStatesCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        hasMore = try reader.read()
        found = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) {
        var list: [UInt8] = []
        var omitted = found[...]
        while list.count < TransactionStatesCall.sizeMax, let next = omitted.popFirst() {
            list.write(next)
        }
        bytes.write(hasMore || !omitted.isEmpty)
        bytes += list
    }
}
