// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// DescribeShareGroupOffsets: returns the start offsets and the lag of share groups.
extension RequestHandlers {
    private typealias Response = DescribeShareGroupOffsetsResponse

    func describeShareGroupOffsets(
        _ request: DescribeShareGroupOffsetsRequest, _ context: RequestContext
    ) async -> DescribeShareGroupOffsetsResponse {
        var response = Response()
        // Deduplicate groups: repeats would inflate the response.
        var seen: Set<HashedID> = []
        for asked in request.groups where seen.insert(HashedID(asked.groupId)).inserted {
            var row = Response.Group()
            row.groupId = asked.groupId
            do throws(Refusal) {
                let offsets = try await shareOffsets(of: asked.groupId, context)
                let visible = offsets.keys.sorted().filter {
                    context.scope.allows(.describe, on: Resource(.topic, $0), isSilent: true)
                }
                let topics =
                    asked.topics?.map { ($0.topicName, $0.partitions) }
                    ?? visible.map { ($0, offsets[$0]?.keys.sorted() ?? []) }
                row.topics = topics.map { describe($1, of: $0, offsets[$0] ?? [:], context.scope) }
            } catch {
                (row.errorCode, row.errorMessage) = (error.code, error.message)
            }
            response.groups.append(row)
        }
        return response
    }

    /// The states of a share group by topic and partition; none if there is no such group, as in Kafka.
    private func shareOffsets(of id: String, _ context: RequestContext) async throws(Refusal)
        -> [String: [Int32: GroupOffsetDescription]]
    {
        guard let groups = context.groups(for: .describe, on: id) else {
            throw Refusal(.groupAuthorizationFailed, "the client may not describe the group")
        }
        let moved = Refusal(.notCoordinator, "this server is not the coordinator of the group")
        guard await groups.confirmCoordinator(of: id) else { throw moved }
        do throws(Fault) {
            return try await groups.describeGroup(id).offsets.reduce(into: [:]) {
                if $1.share != nil { $0[$1.topic, default: [:]][Int32($1.partition)] = $1 }
            }
        } catch {
            guard error.code == .groupNotFound else { throw moved }
            return [:]
        }
    }

    private func describe(
        _ numbers: [Int32], of name: String, _ offsets: [Int32: GroupOffsetDescription],
        _ scope: RequestScope
    ) -> Response.Topic {
        var (row, isDenied) = (Response.Topic(), false)
        row.topicName = name
        do throws(Fault) {
            row.topicId = KafkaUUID(try scope.topic(name, for: .describe).topicID)
        } catch {
            isDenied = error.code == .accessDenied
        }
        row.partitions = numbers.map { number in
            let found = isDenied ? nil : offsets[number]
            var cell = Response.Partition()
            (cell.partitionIndex, cell.lag) = (number, found?.lag ?? -1)
            cell.startOffset = found?.committedOffset.rawValue ?? -1
            cell.leaderEpoch = found?.share?.term.map { Int32(clamping: $0.rawValue) } ?? -1
            if isDenied { cell.errorCode = .topicAuthorizationFailed }
            return cell
        }
        return row
    }
}
