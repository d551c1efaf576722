// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Synchronization

/// Lets tests cause faults, crashes and damage.
extension SimulatedFileSystem {
    /// The faults to simulate from now on.
    public var faults: FaultPlan {
        get { state.withLock { $0.plan } }
        set { state.withLock { $0.plan = newValue } }
    }

    /// The total size of all files that have a name or are open, in bytes.
    public var usedSpace: UInt64 { state.withLock { $0.used } }

    // MARK: Crashes

    /// Simulates a power failure and a restart.
    ///
    /// Synced data survives. Each unsynced write survives, is lost, or is torn at a boundary of 512
    /// bytes; a file may have grown without its data; each creation, removal and rename since the
    /// directory's last sync may or may not have happened. Files opened before are invalid.
    public func crash() {
        state.withLock { $0.cutPower() }
    }

    /// Simulates the end of the process: all writes survive, synced or not.
    public func crashKeepingCache() {
        state.withLock { $0.killProcess() }
    }

    /// Stops the machine during the n-th changing call from now, counted from 1; `nil` cancels the
    /// stop.
    ///
    /// That call and all later ones fail until the next simulated crash.
    public func crashAfter(calls: Int?) {
        state.withLock { $0.callsUntilStop = calls }
    }

    /// Stops the machine now: all calls fail until the next simulated crash.
    ///
    /// A server with threads must be closed between the stop and the crash. Otherwise it outlives the
    /// crash, and opens files beside its successor.
    package func stop() {
        state.withLock { $0.isStopped = true }
    }

    /// Whether a requested stop has happened.
    public var isStopped: Bool { state.withLock { $0.isStopped } }

    /// The number of calls that tried to change the disk.
    public var mutatingCalls: Int { state.withLock { $0.mutatingCalls } }

    // MARK: Effects

    /// A digest of all changes, which is equal for equal seeds and calls.
    public var effectsDigest: UInt64 { state.withLock { $0.effects.digest } }

    /// Sets how many of the last changing calls are kept as text; 0 for none.
    public func traceLast(_ count: Int) {
        state.withLock { $0.effects.linesMax = count }
    }

    /// The last changing calls, oldest first.
    public var trace: [String] {
        state.withLock { Array($0.effects.lines.suffix($0.effects.linesMax)) }
    }

    // MARK: Corruption

    /// The content of a file for readers; `nil` if it does not exist.
    public func contents(_ path: String) -> [UInt8]? {
        state.withLock { state in
            guard let inode = state.find(path), !inode.isDirectory else { return nil }
            return inode.content
        }
    }

    /// Changes a file's content directly and makes it durable, including its unsynced writes.
    ///
    /// Returns false if the file does not exist.
    @discardableResult
    public func mutate(_ path: String, _ change: (inout [UInt8]) -> Void) -> Bool {
        state.withLock { state in
            guard let inode = state.find(path), !inode.isDirectory else { return false }
            var bytes = inode.content
            change(&bytes)
            state.used += UInt64(bytes.count)
            state.used -= UInt64(inode.content.count)
            inode.settle(bytes)
            return true
        }
    }

    /// Flips one bit of a file.
    ///
    /// Returns false if the position does not exist.
    @discardableResult
    public func flipBit(_ path: String, at position: Int, bit: Int = 0) -> Bool {
        precondition((0..<8).contains(bit), "bit \(bit) of a byte")
        var isDone = false
        mutate(path) { bytes in
            guard bytes.indices.contains(position) else { return }
            bytes[position] ^= 1 << UInt8(bit)
            isDone = true
        }
        return isDone
    }

    /// Truncates a file, or extends it with zeros.
    ///
    /// Returns false if the file does not exist.
    @discardableResult
    public func truncate(_ path: String, to size: Int) -> Bool {
        mutate(path) { Inode.resize(&$0, to: size) }
    }

    /// Creates another disk with the same names and content, all of it durable.
    public func copy(seed: UInt64) -> SimulatedFileSystem {
        let copy = SimulatedFileSystem(
            seed: seed, modelsPowerCuts: state.withLock { $0.modelsPowerCuts })
        copyTree("/", to: copy)
        return copy
    }

    /// Removes a file, or a directory with its content, durably and whatever faults are planned.
    package func erase(_ path: String) {
        for name in state.withLock({ $0.find(path)?.names.keys.sorted() }) ?? [] {
            erase(path + "/" + name)
        }
        state.withLock { $0.abandon(path) }
    }

    /// Gives a file or a directory the content that it has on another disk, durably.
    ///
    /// A file that exists is overwritten in place. Does nothing if the parent directory is missing.
    package func restore(_ path: String, from other: SimulatedFileSystem) {
        let bytes = other.contents(path)
        if let bytes, mutate(path, { $0 = bytes }) { return }
        erase(path)
        state.withLock { $0.adopt(path, bytes) }
        if bytes == nil { other.copyTree(path, to: self) }
    }

    private func copyTree(_ path: String, to other: SimulatedFileSystem) {
        let names: [String] = state.withLock { $0.find(path)?.names.keys.sorted() ?? [] }
        for name in names {
            let child = path == "/" ? "/" + name : path + "/" + name
            let bytes = contents(child)
            other.state.withLock { $0.adopt(child, bytes) }
            if bytes == nil { copyTree(child, to: other) }
        }
    }
}

extension DiskState {
    /// Removes the name of a file or of an empty directory, durably.
    fileprivate mutating func abandon(_ path: String) {
        // Without the parent directory the name is gone already.
        guard let (directory, name) = try? parent(.open, path) else { return }
        apply([(NameChange.Step(directory: directory.id, name: name), nil)])
        syncNames(of: directory)
    }

    /// Adds a directory, or a file with content, as durable.
    mutating func adopt(_ path: String, _ bytes: [UInt8]?) {
        // The caller adds parents first, so the parent directory exists.
        guard let (directory, name) = try? parent(.open, path) else { return }
        let inode = makeInode(isDirectory: bytes == nil)
        inode.links = 1
        directory.names[name] = inode.id
        directory.durableNames[name] = inode.id
        if let bytes {
            inode.settle(bytes)
            used += UInt64(bytes.count)
        }
    }
}
