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
        let patience = Patience(milliseconds: request.timeoutMs)
        var response = CreatePartitionsResponse()
        for asked in request.topics {
            var row = CreatePartitionsResponse.CreatePartitionsTopicResult()
            row.name = asked.name
            row.errorMessage = nil
            do throws(Refusal) {
                if repeated.contains(asked.name) { throw .twice("topic", asked.name) }
                try patience.check()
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
        // Check the count before the replica assignment.
        let (topic, before) = try await Refusal.of { () throws(Fault) in
            let change = AuditChange("increase partitions to \(count)").dryRun(validateOnly)
            let topic = try scope.recording(change).admin(ofTopic: asked.name, for: .alter)
            let before = try topic.description.partitionCount
            _ = try await topic.createPartitions(count: count, validateOnly: true)
            return (topic, before)
        }
        if let assignments = asked.assignments {
            guard assignments.count == count - before else {
                throw Refusal(
                    .invalidReplicaAssignment,
                    "\(assignments.count) replicas are assigned to \(count - before) partitions")
            }
            for assignment in assignments { try checkReplicas(assignment.brokerIds) }
        }
        guard !validateOnly else { return }
        try await Refusal.of { () throws(Fault) in
            _ = try await topic.createPartitions(count: count)
        }
        logger.info(
            "gave a topic more partitions",
            metadata: ["topic": "\(asked.name)", "partitions": "\(count)"])
    }
}
