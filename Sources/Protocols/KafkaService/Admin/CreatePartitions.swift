// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Logging

/// CreatePartitions: adds partitions to topics, or only validates the request.
extension RequestHandlers {
    func createPartitions(
        _ request: CreatePartitionsRequest, _ context: RequestContext
    ) async -> CreatePartitionsResponse {
        let repeated = request.topics.map(\.name).repeated
        let deadline = RequestDeadline(milliseconds: request.timeoutMs)
        var response = CreatePartitionsResponse()
        for asked in request.topics {
            var row = CreatePartitionsResponse.CreatePartitionsTopicResult()
            row.name = asked.name
            row.errorMessage = nil
            do throws(Refusal) {
                if repeated.contains(asked.name) { throw .twice("topic", asked.name) }
                try deadline.check()
                try await grow(asked, validateOnly: request.validateOnly, in: context.scope)
            } catch {
                row.errorCode = error.code
                row.errorMessage = error.message
                note(error, of: asked.name, context)
            }
            response.results.append(row)
        }
        return response
    }

    private func grow(
        _ asked: CreatePartitionsRequest.CreatePartitionsTopic, validateOnly: Bool,
        in scope: RequestScope
    ) async throws(Refusal) {
        let count = Int(asked.count)
        let topic = try await Refusal.of { () throws(Fault) in
            let change = AuditChange("increase partitions to \(count)").dryRun(validateOnly)
            return try scope.recording(change).admin(ofTopic: asked.name, for: .alter)
        }
        var assignment: [[UInt32]]?
        if let rows = asked.assignments {
            assignment = try rows.map { row throws(Refusal) in try row.brokerIds.servers() }
        }
        _ = try await Refusal.ofAssignment { () throws(Fault) in
            try await topic.createPartitions(
                count: count, assignment: assignment, validateOnly: validateOnly)
        }
        guard !validateOnly else { return }
        logger.info(
            "added partitions to a topic",
            metadata: ["topic": "\(asked.name)", "partitions": "\(count)"])
    }
}
