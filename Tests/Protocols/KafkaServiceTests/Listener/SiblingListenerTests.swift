// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import NIOCore
import NIOPosix
import Testing

@testable import KafkaService

@Suite("Several listeners of one broker")
struct SiblingListenerTests {
    @Test("the requests of all listeners count against one budget")
    func budget() async throws {
        try await withListener { first, broker in
            let second = try await KafkaListener.start(
                host: "127.0.0.1", port: 0, broker: broker, settings: settings(), logger: noLogger,
                sharingWith: first, on: MultiThreadedEventLoopGroup.singleton)
            first.budget.take(1000)
            #expect(second.budget.used == 1000)
            await second.close()
        }
    }
}
