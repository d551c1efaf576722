// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
public import Disk
internal import Dispatch
public import Faults
internal import Glibc
public import Logging
internal import Synchronization
public import Telemetry

/// Runs nodes for the life of the process, for `cordwood serve` and `cordwood dev`.
public enum NodeRunner {
    /// Starts a node and serves until SIGTERM or SIGINT, then stops gracefully.
    ///
    /// With `shutdown.wait` the stop begins when the cluster can do without the node, or at a second
    /// signal. A signal during the stop, or before the node listens, ends the process at once with
    /// status 128 plus the signal's number. Acknowledged records are not lost by that. A stop that
    /// takes longer than `shutdown.grace` ends the process with status 1.
    ///
    /// SIGHUP reloads the settings. Without `reload` it stops the node as SIGTERM does, since the
    /// terminal is gone, unless the process was started with SIGHUP ignored, as by `nohup`.
    ///
    /// - Parameters:
    ///   - settings: The settings, from ``SettingsLoader``.
    ///   - fileSystem: The file system of the data directory.
    ///   - logger: Receives the node's log.
    ///   - output: The output of that log, so that its level can be changed.
    ///   - reload: Reloads the settings at SIGHUP.
    ///   - onReady: Called once, when clients can connect.
    /// - Throws: The errors of ``Node/start(settings:fileSystem:logger:)`` and ``Node/run()``.
    public static func run(
        settings: Settings, fileSystem: any FileSystem, logger: Logger, output: LogOutput? = nil,
        reload: SettingsReload? = nil, onReady: @Sendable (Node) -> Void
    ) async throws(Fault) {
        try await run(
            reload: reload, memoryLimit: settings.memory.limit, logger: logger,
            start: { stopper throws(Fault) in
                [
                    try await Node.start(
                        settings: settings, fileSystem: fileSystem, logger: logger, output: output,
                        beforeListening: { stopper.expectNode(grace: settings.shutdownGrace) })
                ]
            },
            onReady: { onReady($0[0]) })
    }

    /// Runs the servers of a cluster as ``run(settings:fileSystem:logger:reload:onReady:)`` runs one.
    ///
    /// They stop together, also if one of them ends by itself. Only a server that was removed from
    /// the cluster stops alone.
    ///
    /// - Parameters:
    ///   - settings: The settings of each server; the first one founds the cluster.
    ///   - onReady: Called once with the members, when topics can be created and written.
    ///   - onStop: Called when a signal stops the servers.
    public static func runCluster(
        _ settings: [Settings], fileSystem: any FileSystem, logger: Logger,
        output: LogOutput? = nil,
        onReady: @Sendable ([Node]) -> Void, onStop: @escaping @Sendable () -> Void
    ) async throws(Fault) {
        try await run(
            reload: nil, memoryLimit: settings[0].memory.limit, logger: logger, onStop: onStop,
            start: { _ throws(Fault) in
                try await NodeCluster.start(
                    settings, fileSystem: fileSystem, logger: logger, output: output)
            },
            onReady: { nodes in
                let topic = settings[0].bookTopic
                var members = nodes
                while !members.allSatisfy({ $0.isReady(with: members.count, leading: topic) }) {
                    for node in members where node.isRemoved(accordingTo: nodes) {
                        node.stop()
                        members.removeAll { $0 === node }
                    }
                    if members.contains(where: \.isAskedToStop) { return }
                    // Only at the start of a development cluster. A cancelled wait ends with the
                    // nodes.
                    try? await Task.sleep(for: .milliseconds(10))
                }
                onReady(members)
            })
    }

    private static func run(
        reload: SettingsReload?, memoryLimit: Int, logger: Logger,
        onStop: @escaping @Sendable () -> Void = {},
        start: (Stopper) async throws(Fault) -> [Node], onReady: ([Node]) async -> Void
    ) async throws(Fault) {
        // Writing to a closed pipe or socket must return an error instead of ending the process.
        signal(SIGPIPE, SIG_IGN)
        let stopper = Stopper(logger: logger, onStop: onStop)
        let reloader = reload.map { Reloader($0, logger: logger) }
        let hangup = reload == nil && isHangupIgnored ? [] : [SIGHUP]
        let signals = SignalWatch([SIGTERM, SIGINT] + hangup) { number in
            if number == SIGHUP, let reloader {
                reloader.receive()
            } else {
                stopper.receive(number)
            }
        }
        let trimmer = HeapTrimmer(memoryLimit: memoryLimit)
        defer {
            signals.cancel()
            trimmer.cancel()
        }

        let nodes = try await start(stopper)
        stopper.manage(nodes)
        reloader?.manage(nodes[0])
        await onReady(nodes)
        try await run(nodes)
        stopper.finish()
    }

    /// Serves until all nodes have stopped.
    private static func run(_ nodes: [Node]) async throws(Fault) {
        do {
            try await withThrowingTaskGroup { group in
                for node in nodes {
                    group.addTask {
                        var stopsAlone: Bool {
                            node.isRemoved(accordingTo: nodes.filter { $0 !== node })
                        }
                        defer { if !stopsAlone { for other in nodes { other.stop() } } }
                        do { try await node.run() } catch  where stopsAlone {
                            // The node has logged why it stops.
                        }
                    }
                }
                try await group.waitForAll()
            }
        } catch let fault as Fault {
            throw fault
        } catch {
            throw Fault(.internalError, "\(error)")
        }
    }

    private static var isHangupIgnored: Bool {
        var action = sigaction()
        // Cannot fail for a valid signal.
        sigaction(SIGHUP, nil, &action)
        // Handlers are addresses, or one of a few small numbers.
        return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
            == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}

/// Reloads the settings on request, one reload at a time.
private final class Reloader: Sendable {
    private enum State {
        /// A reload that is requested during the start runs after it.
        case starting(isAsked: Bool)
        case serving(Node)
    }

    private let state = Mutex(State.starting(isAsked: false))
    private let reload: SettingsReload
    private let logger: Logger
    /// A queue of its own: reading a file from a disk that hangs must not delay other signals.
    private let queue = DispatchQueue(label: "cordwood.reload")

    init(_ reload: SettingsReload, logger: Logger) {
        self.reload = reload
        self.logger = logger
    }

    func manage(_ node: Node) {
        let isAsked = state.withLock { state in
            defer { state = .serving(node) }
            return if case .starting(true) = state { true } else { false }
        }
        if isAsked { receive() }
    }

    func receive() {
        let node = state.withLock { state -> Node? in
            if case .serving(let node) = state { return node }
            state = .starting(isAsked: true)
            return nil
        }
        guard let node else { return }
        queue.async { self.reload.perform(on: node, logger: self.logger) }
    }
}

/// Handles the signals that end the process.
private final class Stopper: Sendable {
    private enum State {
        case starting
        /// Clients may connect, so the node is stopped gracefully once its start has returned.
        case listening(grace: Duration)
        case serving([Node])
        /// The node serves until its cluster can do without it.
        case waiting(Node)
        case stopping
        case stopped
    }

    private enum Action {
        case wait(Node)
        case stop([Node], grace: Duration)
        case exit
        case nothing
    }

    private let state = Mutex(State.starting)
    private let logger: Logger
    private let onStop: @Sendable () -> Void

    init(logger: Logger, onStop: @escaping @Sendable () -> Void) {
        self.logger = logger
        self.onStop = onStop
    }

    func expectNode(grace: Duration) {
        state.withLock { $0 = .listening(grace: grace) }
    }

    func manage(_ nodes: [Node]) {
        let isAsked = state.withLock { state in
            if case .stopping = state { return true }
            state = .serving(nodes)
            return false
        }
        if isAsked { for node in nodes { node.stop() } }
    }

    func finish() {
        state.withLock { $0 = .stopped }
    }

    /// Runs on the signals' own queue, so that it works even if everything else hangs.
    func receive(_ number: Int32) {
        let action = state.withLock { state -> Action in
            switch state {
            case .starting, .stopping: return .exit
            case .stopped: return .nothing
            case .listening(let grace):
                state = .stopping
                return .stop([], grace: grace)
            case .serving(let nodes) where nodes.count == 1:
                state = .waiting(nodes[0])
                return .wait(nodes[0])
            case .waiting(let node):
                state = .stopping
                return .stop([node], grace: node.grace)
            case .serving(let nodes):
                state = .stopping
                return .stop(nodes, grace: nodes.map(\.grace).max() ?? .zero)
            }
        }
        switch action {
        case .wait(let node): node.whenDispensable { self.endWait() }
        case .stop(let nodes, let grace): stop(nodes, within: grace)
        case .exit: _exit(128 + number)
        case .nothing: break
        }
    }

    /// Begins the stop, unless it has begun.
    private func endWait() {
        let node = state.withLock { state -> Node? in
            guard case .waiting(let node) = state else { return nil }
            state = .stopping
            return node
        }
        if let node { stop([node], within: node.grace) }
    }

    private func stop(_ nodes: [Node], within grace: Duration) {
        let deadline = DispatchTime.now() + .milliseconds(Int(grace.milliseconds))
        DispatchQueue(label: "cordwood.grace").asyncAfter(deadline: deadline) {
            self.cut(after: grace)
        }
        onStop()
        for node in nodes { node.stop() }
    }

    /// Ends the process if it is still stopping.
    private func cut(after grace: Duration) {
        guard case .stopping = state.withLock({ $0 }) else { return }
        logger.critical("graceful shutdown timed out", metadata: ["grace": "\(grace)"])
        _exit(1)
    }
}
