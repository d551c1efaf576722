// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// The latest traced requests that the servers of a cluster remember.
package struct TraceList: Sendable {
    /// The id of each request's trace, and its span; the latest first.
    package var requests: [(trace: String, span: TraceSpan)]
    /// The attributes that identify the user in spans, as `name=value`.
    package var userAttributes: [String]
    /// The numbers of the servers that did not respond.
    package var missingServers: [Int]
}

extension CordwoodClient {
    /// Lists traced requests: those of a user, or all.
    package func listTraces(ofUser user: String?, limit: Int) async throws(CordwoodError)
        -> TraceList
    {
        var request = Cordwood_V1_ListTracesRequest()
        request.user = user ?? ""
        request.limit = Int32(clamping: limit)
        let response = try await read(request)
        return TraceList(
            requests: response.spans.map { ($0.traceID, TraceSpan($0)) },
            userAttributes: response.userAttributes,
            missingServers: response.missingServers.map(Int.init))
    }
}
