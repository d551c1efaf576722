// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import LogAPI

/// An argument of the form `SUBJECT[:VERSION]`.
struct SubjectVersion: Sendable {
    let text: String
    let subject: String
    /// -1 for `latest`, and 0 if none is given.
    let version: Int32

    /// A colon that is not followed by a version belongs to the subject.
    init(_ text: String) throws {
        let colon = text.utf8.lastIndex(of: UInt8(ascii: ":"))
        let ending = colon.map { String(decoding: text.utf8[$0...].dropFirst(), as: UTF8.self) }
        let number = ending == "latest" ? -1 : ending.flatMap { Int32($0) }
        self.text = text
        subject =
            number == nil
            ? text : String(decoding: text.utf8[..<(colon ?? text.endIndex)], as: UTF8.self)
        version = number ?? 0
        guard !subject.isEmpty, number ?? 1 > 0 || number == -1 else {
            throw ValidationError("expected SUBJECT or SUBJECT:VERSION, with a version from 1 on")
        }
    }

    /// The request for this version, or for the latest.
    var request: Cordwood_V1_GetSchemaRequest {
        var request = Cordwood_V1_GetSchemaRequest()
        (request.subject, request.version) = (subject, version)
        return request
    }
}
