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
    struct Response: PeerPayload, Equatable {
        var replies: [TransactionReply]
    }

    static let kind = PeerCallKind.transactionSteps
    /// Longer than a coordinator lets a step wait.
    static let timeout = Duration.milliseconds(TransactionCore.waitMax + 1000)

    var calls: [TransactionCall]
}

extension TransactionStepsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        calls = try reader.listToEnd(of: TransactionCall.init)
    }

    func append(to bytes: inout [UInt8]) { for call in calls { call.append(to: &bytes) } }
}

extension TransactionStepsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        replies = try reader.listToEnd(of: TransactionReply.init)
    }

    func append(to bytes: inout [UInt8]) { for reply in replies { reply.append(to: &bytes) } }
}

/// Asks a coordinator for transactional ids: 1 for those with a transaction or 2 for all, and a u32 log;
/// or 3 and one id.
enum TransactionStatesCall: PeerCall, Equatable {
    /// Each id with its state, ascending, up to ``sizeMax``; before them 1 if more exist, else 0.
    struct Response: PeerPayload, Equatable {
        var found: [TransactionDescription]
        var hasMore = false
    }

    case list(part: UInt32, openOnly: Bool)
    case one(TransactionalID)

    static let kind = PeerCallKind.transactionStates
    static let timeout = Duration.seconds(5)
    /// The size of a response from which it gets no further id.
    static let sizeMax = 2 << 20

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.integer(UInt8.self) {
        case let form where form == 1 || form == 2:
            self = .list(part: try reader.integer(), openOnly: form == 1)
        case 3: self = .one(try TransactionalID(&reader))
        default: throw ByteReader.Malformed()
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .list(let part, let openOnly):
            bytes.append(openOnly ? 1 : 2)
            bytes.appendBigEndian(part)
        case .one(let id):
            bytes.append(3)
            id.append(to: &bytes)
        }
    }
}

extension TransactionStatesCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let hasMore = try reader.integer(UInt8.self) != 0
        self.init(found: try reader.listToEnd(of: TransactionDescription.init), hasMore: hasMore)
    }

    func append(to bytes: inout [UInt8]) {
        var (list, rest) = ([UInt8](), found[...])
        while list.count < TransactionStatesCall.sizeMax, let next = rest.popFirst() {
            next.append(to: &list)
        }
        bytes += [hasMore || !rest.isEmpty ? 1 : 0] + list
    }
}
