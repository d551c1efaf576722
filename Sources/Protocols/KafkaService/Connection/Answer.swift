// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import KafkaProtocol
internal import NIOCore

/// The outcome of a request for the connection.
enum AnswerBytes: Sendable {
    /// Send these buffers, in order.
    case buffers([ByteBuffer])
    /// Send nothing: the producer asked for no response.
    case nothing
    /// Close the connection, for this reason.
    case close(String)
    /// Send these buffers, and then close the connection.
    case last([ByteBuffer], String)
}

/// A handle for answering one request of a connection.
///
/// Any thread may answer, once; the connection sends the responses in the order of the requests.
struct Answer: Sendable {
    let connection: NIOLoopBound<KafkaConnection>
    let loop: any EventLoop
    let id: UInt64
    let correlationID: Int32

    /// Sends a response message.
    func send(
        _ response: some KafkaMessage, _ key: ApiKey, _ version: Int16,
        filling batches: [FetchedBatches] = []
    ) {
        send {
            ResponseEncoder.encode(response, key, version, correlationID, filling: batches)
        }
    }

    /// Produces the answer on the connection's event loop, and completes the request with it.
    func send(_ bytes: @escaping @Sendable () -> AnswerBytes) {
        if loop.inEventLoop {
            connection.value.complete(id, bytes())
        } else {
            loop.execute { connection.value.complete(id, bytes()) }
        }
    }
}
