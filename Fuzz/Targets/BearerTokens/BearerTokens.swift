// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import Tokens

/// Reads bytes as a message of OAUTHBEARER, or else as the claims of a token.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzBearerTokens(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = [UInt8](UnsafeRawBufferPointer(start: start, count: count))
    var issuer = IssuerSettings(name: "corp")
    (issuer.audiences, issuer.groupsClaim) = (["log"], "a.b.c")
    let parts = [Array(#"{"alg":"RS256"}"#.utf8), bytes, []].map(Base64.encode)
    let wrapped = parts.joined(separator: ".").replacing("+", with: "-").replacing("/", with: "_")
    do throws(TokenRefusal) {
        let isMessage = bytes.first == UInt8(ascii: "n")
        let token = try WebToken(isMessage ? BearerMessage(sasl: bytes).token : wrapped)
        let identity = try TokenIdentity(token, of: issuer)
        let names = identity.principal.groups + [identity.principal.name]
        precondition(names.allSatisfy { $0.utf8.starts(with: "corp/".utf8) })
        let end = try identity.sessionEnd(at: 1)
        precondition(end > 1)
    } catch {
        precondition(!error.reason.isEmpty)
    }
    return 0
}
