// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Logging
internal import Meters
internal import Synchronization
internal import Tokens

/// The current keys of one issuer, fetched as ``Tokens/KeySchedule`` decides.
///
/// Any thread may call.
final class IssuerKeys: Sendable {
    private struct State {
        var schedule = KeySchedule()
        var keys = KeySet()
        /// The ids that the latest withdrawal has removed.
        var withdrawn: Set<String> = []
        /// The number of successful fetches.
        var version = 0
        /// The reason why the last fetch gave no keys.
        var failure: String?
        var fetch: Task<Void, Never>?
        var waiterCount = 0
        var isClosed = false
    }

    /// The most logins that wait for a fetch; the others are told to try again.
    private static let waitersMax = 256

    let settings: IssuerSettings
    private let logger: Logger
    private let state = Mutex(State())
    private let start = Moment.now

    private var now: Int64 { (.now - start) / 1_000_000 }

    init(_ settings: IssuerSettings, logger: Logger) {
        self.settings = settings
        self.logger = logger
    }

    /// The keys and a number that changes with them; `nil` if there are none, or they are too old.
    var current: (keys: KeySet, version: Int)? {
        state.withLock {
            $0.schedule.hasKeys(at: now) && !$0.keys.isEmpty ? ($0.keys, $0.version) : nil
        }
    }

    var failure: IssuerFailure? {
        state.withLock { $0.failure }.map {
            IssuerFailure(issuer: settings.name, reason: $0, hasKeys: current != nil)
        }
    }

    func fetchIfDue() {
        state.withLock { if !$0.isClosed, $0.schedule.beginIfDue(at: now) { $0.fetch = fetch() } }
    }

    /// Waits for the fetch that is under way, or for a new one if the schedule allows it.
    ///
    /// - Returns: Whether it is final if the key is still missing: the keys were requested after this
    ///   call began, or the issuer has withdrawn it.
    func fetchOnDemand(for id: String?) async -> Bool {
        let (task, isOwn) = state.withLock { state -> (Task<Void, Never>?, Bool) in
            state.waiterCount += 1
            guard !state.isClosed, state.waiterCount <= Self.waitersMax else { return (nil, false) }
            let isOwn = state.schedule.beginOnDemand(at: now)
            if isOwn { state.fetch = fetch() }
            return (state.fetch, isOwn)
        }
        await task?.value
        return state.withLock { state in
            state.waiterCount -= 1
            return state.failure == nil && (isOwn || id.map(state.withdrawn.contains) == true)
        }
    }

    /// Cancels a fetch, and begins no other.
    func close() async {
        let task = state.withLock { state in
            state.isClosed = true
            return state.fetch
        }
        task?.cancel()
        await task?.value
    }

    private func fetch() -> Task<Void, Never> {
        // Unstructured: many logins share it, and none of them may cancel it.
        Task {
            do throws(IssuerError) {
                let keys = try await KeySet(of: settings)
                finish(keys, failure: keys.isEmpty ? KeySet.emptyReason : nil)
            } catch {
                finish(nil, failure: error.reason)
            }
        }
    }

    private func finish(_ keys: KeySet?, failure: String?) {
        let isNews = state.withLock { state in
            defer { (state.failure, state.fetch) = (failure, nil) }
            state.schedule.finish(hasSucceeded: keys != nil, at: now)
            if let keys {
                let removed = state.keys.ids.subtracting(keys.ids)
                if !removed.isEmpty { state.withdrawn = removed }
                (state.keys, state.version) = (keys, state.version + 1)
            }
            return !state.isClosed && state.failure != failure
        }
        guard isNews else { return }
        guard let failure else {
            return logger.notice(
                "fetched the keys of an issuer again", metadata: ["issuer": "\(settings.name)"])
        }
        logger.warning(
            "cannot fetch the keys of an issuer",
            metadata: ["issuer": "\(settings.name)", "error": "\(failure)"])
    }
}
