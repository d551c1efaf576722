// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
package import Completions
package import Faults

/// Asks a server to make a call for the sender, whose link to the call's receiver is cut.
///
/// The receiver gets an ordinary call from the server in the middle. The detour therefore works
/// even if the receiver runs an earlier release that lacks `DetourCall`.
///
/// ```
/// 4 number of the receiver │ 2 kind of the call │ 4 timeout in milliseconds │ payload
/// ```
package struct DetourCall: PeerCall, Equatable {
    /// The result of the inner call.
    ///
    /// An error of the inner call is encoded in the response, so that the sender can tell it from
    /// an error of the detour itself.
    ///
    /// ```
    /// succeeded: u8 0 │ payload
    /// failed:    u8 1 │ u16 code │ text message │ optional text hint │ optional range of offsets
    /// ```
    package struct Response: ByteCodable, Equatable {
        var result: Result<[UInt8], Fault>

        package init(_ result: Result<[UInt8], Fault>) { self.result = result }
    }

    package static let kind = PeerCallKind.detour
    /// The longest time for which the server in the middle keeps a call, whatever the sender asks.
    package static let timeout = Duration.seconds(60)

    package var receiver: UInt32
    /// The number of the inner call's kind, which may be from a later release.
    package var innerKind: UInt16
    var timeoutMilliseconds: UInt32
    package var payload: [UInt8]

    /// The timeout of the inner call.
    package var innerTimeout: Duration { min(.milliseconds(timeoutMilliseconds), Self.timeout) }

    /// Decodes a request, and throws unless this server may make the inner call.
    ///
    /// The receiver cannot tell who sent the call, and so cannot check the sender. This server,
    /// which is in the middle, therefore refuses a sender that was removed or runs on a copy of a
    /// data directory.
    package static func accept(_ bytes: [UInt8], from caller: PeerCaller) throws(Fault) -> Self {
        if let dismissal = caller.dismissal() { throw dismissal }
        let call = try request(bytes)
        guard PeerCallKind(rawValue: call.innerKind)?.allowsDetour == true else {
            throw Fault(.invalidArgument, "peer requests of kind \(call.innerKind) take no detour")
        }
        return call
    }
}

extension DetourCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        receiver = try reader.read()
        innerKind = try reader.read()
        timeoutMilliseconds = try reader.read()
        payload = reader.rest()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(receiver)
        bytes.write(innerKind)
        bytes.write(timeoutMilliseconds)
        bytes += payload
    }
}

extension DetourCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let hasFailed = try reader.read(Bool.self)
        guard hasFailed else {
            self.init(.success(reader.rest()))
            return
        }
        // A later release may know more codes.
        let code = ErrorCode(rawValue: Int(try reader.read(UInt16.self))) ?? .unexpectedAnswer
        var fault = Fault(code, try reader.read(String.self))
        fault.hint = try reader.read(String?.self)
        fault.validOffsets = try reader.read(Range<Int64>?.self)
        self.init(.failure(fault))
    }

    package func append(to bytes: inout [UInt8]) {
        switch result {
        case .success(let payload):
            bytes.write(false)
            bytes += payload
        case .failure(let fault):
            bytes.write(true)
            bytes.write(UInt16(fault.code.rawValue))
            bytes.write(fault.message.shortened)
            bytes.write(fault.hint?.shortened)
            bytes.write(fault.validOffsets)
        }
    }
}
