// SPDX-License-Identifier: Apache-2.0

internal import Disk
package import Faults
package import Replication

extension DataDirectory {
    /// Opens the journal of Raft terms and votes; throws if a missing or damaged file prevents the
    /// server's start.
    package func openJournal(
        sizeMax: UInt64 = HardStateJournal.sizeMax
    ) throws(Fault) -> HardStateJournal {
        try StoreCheck(path, on: fileSystem).requireStartableStore()
        return try startReserve.makingRoom { () throws(Fault) -> HardStateJournal in
            do throws(HardStateError) {
                return try HardStateJournal(directory: path, on: fileSystem, sizeMax: sizeMax)
            } catch {
                throw Fault(error)
            }
        }
    }

    /// Throws if a standalone server's directory has a missing, damaged or outdated file.
    ///
    /// Call this method before the server founds a cluster, because a cluster member's startup
    /// checks would no longer find the problem.
    package func checkBeforeFounding() throws(Fault) {
        try StoreCheck(path, on: fileSystem).requireStandaloneStore()
    }
}

extension Fault {
    init(_ error: HardStateError) {
        switch error {
        case .file(let error): self = DataDirectory.unusable(error)
        case .unsupportedFormat: self.init(.unsupportedFormat, "\(error)")
        case .promiseLost: self.init(.dataDirectoryUnusable, "\(error)")
        }
    }
}
