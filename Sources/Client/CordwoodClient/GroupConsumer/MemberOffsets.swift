// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
internal import Logging
internal import Records

/// Commits and fetches a member's offsets at the coordinator.
struct MemberOffsets: Sendable {
    typealias Selection =
        @Sendable (GroupMembership) -> Result<GroupMembership.Commit, CordwoodError>

    let group: String
    let memberID: String
    let state: Monitor<GroupMembership>
    let client: CordwoodClient
    /// The numbers of the unfinished commits, which run in order so that none overwrites a later one.
    let turns = Monitor<[Int]>([])

    /// Commits the selected offsets, with retries while the session lasts.
    ///
    /// After cancellation it continues for one request timeout, so that cleanup code can commit.
    func commit(_ select: @escaping Selection) async throws(CordwoodError) {
        let turn = turns.update { turns -> Int in
            let next = (turns.last ?? 0) + 1
            turns.append(next)
            return next
        }
        defer { turns.update { $0.removeAll { $0 == turn } } }
        let failure = await Cancellation.delayed(by: client.configuration.requestTimeout) {
            () -> CordwoodError? in
            await turns.wait { $0.first == turn }
            guard turns.read({ $0.first == turn }) else {
                return CordwoodError(.cancelled, "the commit was cancelled")
            }
            do throws(CordwoodError) {
                try await send(state.read(select).get())
                return nil
            } catch {
                return error
            }
        }
        if let failure { throw failure }
    }

    /// Commits the processed batches; only a permanent error ends the consumer.
    func autoCommit() async {
        guard state.read({ !$0.processed.isEmpty }) else { return }
        do throws(CordwoodError) {
            try await commit { $0.commitProcessed() }
        } catch {
            client.logger.warning(
                "automatic offset commit failed",
                metadata: ["group": "\(group)", "error": "\(error)"])
            if !error.isRetryable, error.code != .memberFenced { state.update { $0.fail(error) } }
        }
    }

    /// Returns the committed offsets of partitions of one topic.
    func fetch(
        _ partitions: [Int], topicID: String
    ) async throws(CordwoodError) -> Cordwood_V1_FetchOffsetsResponse {
        var request = Cordwood_V1_FetchOffsetsRequest()
        request.group = group
        request.topicID = topicID
        request.partitions = partitions.map { Int32(clamping: $0) }
        return try await client.read(request)
    }

    private func send(_ commit: GroupMembership.Commit) async throws(CordwoodError) {
        guard !commit.offsets.isEmpty else { return }
        var request = Cordwood_V1_CommitOffsetsRequest()
        request.group = group
        request.memberID = memberID
        request.memberEpoch = commit.epoch
        request.offsets = commit.offsets.map { id, offset in
            var entry = Cordwood_V1_OffsetToCommit()
            entry.topicID = id.topicID
            entry.partition = Int32(clamping: id.number)
            entry.offset = offset.rawValue
            return entry
        }
        var outage = Outage()
        while state.read({ $0.session }) == commit.session {
            do throws(CordwoodError) {
                let response = try await client.call(request)
                return state.update {
                    $0.didCommit(commit, exceptTopicIDs: Set(response.unknownTopicIds))
                }
            } catch {
                guard error.isRetryable,
                    outage.noteLoss(wasServed: false) < client.configuration.retryTimeout
                else { throw error }
                await outage.wait()
            }
        }
        throw GroupMembership.sessionEnded
    }
}
