// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import KafkaProtocol
internal import Logging
internal import NIOCore
internal import Traces

/// Parses frames and dispatches the requests to their handlers.
extension KafkaConnection {
    /// Parses a request's header and dispatches the request.
    ///
    /// A request that cannot be parsed closes the connection and is logged, because the client
    /// might misread any response.
    func dispatch(
        _ frame: ByteBuffer, id: UInt64, trace: TraceContext?, on loop: any EventLoop,
        bound: NIOLoopBound<KafkaConnection>
    ) {
        if login.takesBareToken {
            let answer = Answer(connection: bound, loop: loop, id: id, correlationID: 0)
            return logIn(with: Array(buffer: frame), LoginReply(answer: answer, version: nil))
        }
        frame.withUnsafeReadableBytes { bytes in
            var reader = KafkaReader(bytes)
            var known: (key: ApiKey, version: Int16)?
            do throws(KafkaDecodingError) {
                let start = try RequestStart(from: &reader)
                let answer = Answer(
                    connection: bound, loop: loop, id: id, correlationID: start.correlationID)
                guard let key = ApiKey(rawValue: start.apiKey) else {
                    return close(because: "unsupported API key \(start.apiKey)")
                }
                guard login.takes(key, at: registry.seconds) else {
                    let note = login.isOpen ? ", whose session has expired" : ""
                    return close(
                        because: "received \(key.name) from an unauthenticated client\(note)")
                }
                guard isServed(key, start.apiVersion) else {
                    return refuseVersion(key, start.apiVersion, answer)
                }
                let route = RequestRoute.of(key)
                guard bytes.count <= route.bytesMax else {
                    return close(
                        because: "\(key.name) has \(bytes.count) bytes, the limit is "
                            + "\(route.bytesMax)")
                }
                note(id, key: key)
                known = (key, start.apiVersion)
                let header = try RequestRest(
                    from: &reader, headerVersion: key.requestHeaderVersion(for: start.apiVersion))
                clientID = header.clientID
                if key == .apiVersions, registry.keptAway.contains(clientID, at: clientHost) {
                    return drain()
                }
                let context = RequestContext(
                    apiVersion: start.apiVersion, clientID: header.clientID,
                    scope: handlers.broker.scope(of: caller, request: key.name, trace: trace),
                    advertised: advertised, isPrivate: isPrivate, connection: identity)
                try route.serve(self, &reader, bytes, key, context, answer)
            } catch {
                let what = known.map { "\($0.key.name) version \($0.version)" } ?? "a request"
                close(because: "\(what) cannot be read: \(error)")
            }
        }
    }

    /// Produce lists version 0, or old clients would not compress, but is served only from version
    /// 3 on.
    private func isServed(_ key: ApiKey, _ version: Int16) -> Bool {
        key.versions.contains(version) && !(key == .produce && version < 3)
    }

    private func refuseVersion(_ key: ApiKey, _ version: Int16, _ answer: Answer) {
        guard key == .apiVersions else {
            return close(because: "\(key.name) version \(version) is not supported")
        }
        // KIP-511: clients with newer versions learn the supported ones from a version 0 response.
        var response = ApiVersionsResponse()
        response.errorCode = .unsupportedVersion
        response.apiKeys = [Self.versionRow(.apiVersions)]
        answer.send(response, .apiVersions, 0)
    }
}
