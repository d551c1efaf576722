// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Faults

/// The kinds of calls between servers; docs/internals/formats.md has their bytes.
package enum PeerCallKind: UInt16, CaseIterable, Sendable {
    case admit = 1
    case change = 2
    case report = 3
    case transfer = 4
    case follow = 5
    case describe = 6
    case find = 7
    case backlog = 8
    case remains = 9
    case restore = 10
    case invite = 11
    case present = 12
    case clients = 13
    case audit = 14
    case positions = 15
    case committed = 16
    case defaults = 17
    case redeem = 18
    case leaders = 19
    case transactionSteps = 20
    case transactionStates = 21
    case stopPhase = 22
    case stopPermit = 23
    case files = 24
    case shareState = 25
    case resumeShare = 26
    case deadLetters = 27
    case archive = 28
    case mirrorProbe = 29
    case mirrorReport = 30
    case mirrorRefresh = 31
    case importOffsets = 32
    case endImports = 33
    case archiveStates = 34
    case bucketUse = 36
    case forecast = 38
    case detour = 39
    case mirrorPositions = 40
    case inheritPositions = 41
    case mirrorTransactions = 46
    case commitHabits = 50

    /// Whether a call may go through a third server while the link to its receiver is cut.
    package var allowsDetour: Bool {
        switch self {
        case .transactionSteps, .transactionStates, .shareState, .resumeShare, .deadLetters,
            .mirrorProbe, .mirrorReport, .mirrorRefresh, .importOffsets, .endImports, .describe,
            .find, .backlog, .positions, .forecast, .archive, .audit, .redeem, .transfer, .follow,
            .report, .clients, .mirrorPositions, .inheritPositions, .mirrorTransactions,
            .commitHabits:
            true
        // The controller must see the caller's own connection, over which it also sends the
        // metadata log. Its role moves to a server that reaches both ends of the link.
        case .admit, .change, .committed, .defaults: false
        // These calls test the link, or decide whether data or a server may be given up.
        case .present, .leaders, .invite, .remains, .restore, .files, .stopPhase, .stopPermit,
            .archiveStates, .bucketUse:
            false
        // A detour has one hop, so calls cannot circle.
        case .detour: false
        }
    }
}

/// A request to another server.
///
/// Its type names the kind, the response and the timeout.
package protocol PeerCall: ByteCodable {
    associatedtype Response: ByteCodable = NoContent

    static var kind: PeerCallKind { get }
    static var timeout: Duration { get }
}

extension PeerCall {
    /// Decodes a request.
    package static func request(_ bytes: [UInt8]) throws(Fault) -> Self {
        guard let call = Self(decoding: bytes) else {
            throw Fault(
                .invalidArgument, "malformed peer request of kind \(kind.rawValue) (\(kind))")
        }
        return call
    }

    /// Decodes a server's response.
    package static func response(_ bytes: [UInt8], of server: UInt32) throws(Fault) -> Response {
        guard let response = Response(decoding: bytes) else {
            throw Fault(.unexpectedAnswer, "server \(server) sent a malformed response to \(kind)")
        }
        return response
    }
}

/// A payload without bytes.
package protocol EmptyPayload: ByteCodable {
    init()
}

extension EmptyPayload {
    package init(_ reader: inout ByteReader) { self.init() }

    package func append(to bytes: inout [UInt8]) {}
}

/// The response that only says that a call has succeeded.
package struct NoContent: EmptyPayload, Equatable {
    package init() {}
}

/// The server that makes a call.
package struct PeerCaller: Sendable {
    /// Returns why the caller must stop, by the latest servers that the network was given; `nil` if it
    /// may go on.
    package let dismissal: @Sendable () -> Fault?

    package init(dismissal: @escaping @Sendable () -> Fault? = { nil }) {
        self.dismissal = dismissal
    }
}

/// The calls that a part of a server answers, by kind.
package struct PeerHandlers {
    private var handlers: [UInt16: ([UInt8], PeerCaller, @escaping Completion<[UInt8]>) -> Void] =
        [:]

    package init() {}

    package mutating func add<Call: PeerCall>(
        _ type: Call.Type,
        _ handler:
            @escaping (Call, PeerCaller, @escaping Completion<Call.Response>) throws(Fault) ->
            Void
    ) {
        precondition(handlers[Call.kind.rawValue] == nil, "two handlers of \(Call.kind)")
        handlers[Call.kind.rawValue] = { payload, caller, completion in
            let respond: Completion<Call.Response> = { completion($0.map { $0.encoded }) }
            do throws(Fault) {
                try handler(Call.request(payload), caller, respond)
            } catch {
                completion(.failure(error))
            }
        }
    }

    package func answer(
        _ kind: UInt16, _ payload: [UInt8], from caller: PeerCaller,
        then completion: @escaping Completion<[UInt8]>
    ) {
        guard let handler = handlers[kind] else {
            let fault = Fault(
                .invalidArgument, "this release does not support peer requests of kind \(kind)")
            return completion(.failure(fault))
        }
        handler(payload, caller, completion)
    }
}
