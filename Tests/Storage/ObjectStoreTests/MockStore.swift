// SPDX-License-Identifier: Apache-2.0

import Buckets
import Bytes
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

@testable import ObjectStore

/// An HTTP server on loopback that records requests, and answers them by a script.
final class MockStore: Sendable {
    struct Request {
        var head: HTTPRequestHead
        var body: [UInt8] = []

        var line: String { "\(head.method) \(head.uri)" }
        subscript(header: String) -> String? { head.headers.first(name: header) }
        var keyID: Substring? {
            self["authorization"]?.split(separator: "=").dropFirst().first?.prefix { $0 != "/" }
        }
    }

    enum Answer {
        case reply(Int, String = "", headers: HTTPHeaders = [:])
        /// Confirms an upload with the MD5 of its body.
        case stored
        /// Replies to the head of the request, and then reads nothing more.
        case early(Int, String)
        case reset
        /// Reads nothing after the head of the request.
        case hang

        static func error(_ status: Int, _ code: String, _ more: String = "") -> Self {
            .reply(status, "<?xml version=\"1.0\"?>\n<Error><Code>\(code)</Code>\(more)</Error>")
        }

        /// A page of a listing.
        static func page(_ entries: String, of prefix: String = "a/k", next: String? = nil) -> Self
        {
            let token = next.map { "<NextContinuationToken>\($0)</NextContinuationToken>" } ?? ""
            return .reply(
                200,
                """
                <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Delimiter/>
                <Prefix>\(prefix)</Prefix><IsTruncated>\(next != nil)</IsTruncated>
                \(token)\(entries)</ListBucketResult>
                """)
        }
    }

    private final class Script: Sendable {
        let answers: Mutex<[Answer]>
        let requests = Mutex<[Request]>([])
        let connections = Mutex<[any Channel]>([])

        init(_ answers: [Answer]) { self.answers = Mutex(answers) }
    }

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart

        let script: Script
        var answer = Answer.hang
        var index = 0

        init(_ script: Script) { self.script = script }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch (unwrapInboundIn(data), answer) {
            case (.head(let head), _):
                answer = script.answers.withLock { $0.count > 1 ? $0.removeFirst() : $0[0] }
                index = script.requests.withLock {
                    $0.append(Request(head: head))
                    return $0.count - 1
                }
                if case .early(let status, let body) = answer { send(status, body, [:], context) }
                switch answer {
                case .early, .hang: _ = context.channel.setOption(.autoRead, value: false)
                case .reset: context.close(promise: nil)
                case .reply, .stored: break
                }
            case (.body(let buffer), _):
                script.requests.withLock { $0[index].body += Array(buffer: buffer) }
            case (.end, .reply(let status, let body, let headers)):
                send(status, body, headers, context)
            case (.end, .stored):
                var digest = ObjectDigest()
                digest.add(script.requests.withLock { $0[index].body })
                send(200, "", ["etag": "\"\(Hexadecimal.text(digest.md5))\""], context)
            case (.end, _): break
            }
        }

        private func send(
            _ status: Int, _ body: String, _ headers: HTTPHeaders, _ context: ChannelHandlerContext
        ) {
            var head = HTTPResponseHead(
                version: .http1_1, status: .init(statusCode: status), headers: headers)
            if !headers.contains(name: "transfer-encoding") {
                head.headers.add(name: "content-length", value: "\(body.utf8.count)")
            }
            let parts: [HTTPServerResponsePart] = [
                .head(head), .body(.byteBuffer(ByteBuffer(string: body))), .end(nil),
            ]
            for part in parts { context.writeAndFlush(NIOAny(part), promise: nil) }
        }
    }

    private let script: Script
    private let channel: any Channel

    /// - Parameter answers: The answers in their order; the last is repeated.
    convenience init(_ answers: Answer...) throws { try self.init(answers: answers) }

    init(answers: [Answer]) throws {
        let script = Script(answers)
        self.script = script
        channel = try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                script.connections.withLock { $0.append(channel) }
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(
                        HTTPResponseEncoder(), ByteToMessageHandler(HTTPRequestDecoder()),
                        Handler(script))
                }
            }
            .bind(host: "127.0.0.1", port: 0).wait()
    }

    deinit {
        for channel in script.connections.withLock({ $0 }) + [channel] {
            channel.close(promise: nil)
        }
    }

    var url: String { "http://127.0.0.1:\(channel.localAddress?.port ?? 0)" }
    var requests: [Request] { script.requests.withLock { $0 } }

    /// A client of this store, with short pauses, and with keys in an environment of its own.
    func client(
        variables: [String: String] = [:],
        _ change: (inout BucketSettings, inout Host) -> Void = { _, _ in },
        readFile: @escaping S3Client.FileReader = { _, _ in "" }
    ) throws -> S3Client {
        var settings = BucketSettings()
        (settings.bucket, settings.prefix, settings.endpoint) = ("logs", "/a/", url)
        settings.credentials = .environment
        let keys = ["AWS_ACCESS_KEY_ID": "KEYID", "AWS_SECRET_ACCESS_KEY": "SECRET"]
        var host = Host()
        // The mock lives as long as its clients.
        host.variable = { [self] name in
            withExtendedLifetime(self) { variables[name] ?? keys[name] }
        }
        host.backoffRange = .milliseconds(1) ... .milliseconds(2)
        change(&settings, &host)
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        return try S3Client(
            settings: settings, userAgent: "Test/1", logger: logger, readFile: readFile, host: host)
    }
}

extension S3Client {
    var patient: any Bucket { bucket(timeout: .seconds(60)) }
    /// A bucket that makes one attempt.
    var hasty: any Bucket { bucket(timeout: .zero) }
}

/// The error of a call; `nil` if it succeeds.
func failure<Value>(of call: () throws -> Value) -> BucketError? {
    do {
        _ = try call()
        return nil
    } catch {
        return error as? BucketError
    }
}
