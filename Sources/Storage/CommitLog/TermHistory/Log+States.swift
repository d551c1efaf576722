// SPDX-License-Identifier: Apache-2.0

internal import Records

// The state entries of all features.
extension Log {
    /// The states for a follower that restarts its log where the files of this one begin.
    package var snapshotStates: [[UInt8]] {
        [committedArchiveState, committedMirrorState].compactMap(\.self)
    }

    /// Whether the states of a snapshot fit the position after it.
    package static func areValid(states: [[UInt8]], at position: LogPosition) -> Bool {
        // Each tag is there at most once.
        Set(states.map(\.first)).count == states.count
            && states.allSatisfy { payload in
                StateEntry.isValid(payload, at: position.offset)
                    && ArchiveState(payload: payload).map { $0.tailEnd <= position } ?? true
            }
    }

    /// Records a state that was appended.
    func noteState(_ payload: [UInt8], at index: LogIndex) {
        termHistory.noteState(StateEntry(index: index, payload: payload))
        resumeStates()
        checkpointIsDue = true
    }

    /// Decodes the states of the term history, after that has changed.
    func resumeStates() {
        archiveEntries = termHistory.states.compactMap { entry in
            ArchiveState(payload: entry.payload).map { ArchiveEntry(index: entry.index, state: $0) }
        }
        mirrorEntry = termHistory.states.last { $0.tag == .mirror }.flatMap { entry in
            MirrorMark(payload: entry.payload).map { (entry.index, $0) }
        }
    }
}
