// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Logging

/// DescribeLogDirs: returns the size of partitions, and the total and free space of the disk.
///
/// Tools ask every server and add up the answers, so each one tells only of its own replicas.
extension RequestHandlers {
    func describeLogDirs(
        _ request: DescribeLogDirsRequest, _ context: RequestContext
    ) async -> DescribeLogDirsResponse {
        var response = DescribeLogDirsResponse()
        guard let broker = context.broker(for: .describe) else {
            response.errorCode = .clusterAuthorizationFailed
            return response
        }
        var directory = DescribeLogDirsResponse.DescribeLogDirsResult()
        directory.logDir = broker.dataDirectory
        directory.totalBytes = -1
        directory.usableBytes = -1
        do throws(Fault) {
            let space = try await broker.space()
            directory.totalBytes = Int64(clamping: space.total)
            directory.usableBytes = Int64(clamping: space.free)
        } catch {
            logger.warning(
                "cannot determine free disk space", metadata: ["error": "\(error)"])
        }
        // The protocol has no error for unknown partitions: leave them out.
        for (name, numbers) in Self.wanted(request, of: broker) {
            var row = DescribeLogDirsResponse.DescribeLogDirsTopic()
            row.name = name
            for number in numbers {
                guard let size = await Self.size(of: name, number, at: broker) else { continue }
                var partition = DescribeLogDirsResponse.DescribeLogDirsPartition()
                partition.partitionIndex = Int32(clamping: number)
                partition.partitionSize = size
                partition.offsetLag = 0
                partition.isFutureKey = false
                row.partitions.append(partition)
            }
            if !row.partitions.isEmpty { directory.topics.append(row) }
        }
        response.results = [directory]
        return response
    }

    private static func wanted(
        _ request: DescribeLogDirsRequest, of broker: Broker
    ) -> [(String, [Int])] {
        guard let topics = request.topics else {
            return broker.topics.map { ($0.name, Array(0..<$0.partitionCount)) }
        }
        // Deduplicate partitions: repeats would inflate the response.
        var numbers: [String: Set<Int32>] = [:]
        for topic in topics { numbers[topic.topic, default: []].formUnion(topic.partitions) }
        return numbers.keys.sorted().map { ($0, numbers[$0, default: []].sorted().map(Int.init)) }
    }

    private static func size(
        of topic: String, _ number: Int, at broker: Broker
    ) async -> Int64? {
        let partition: Partition
        do throws(Fault) {
            partition = try broker.partition(topic, number)
        } catch {
            // Leave out unknown partitions.
            return nil
        }
        let description = await partition.describe()
        return description.state == "elsewhere" ? nil : Int64(clamping: description.sizeBytes)
    }
}
