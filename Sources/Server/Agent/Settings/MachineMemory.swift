// SPDX-License-Identifier: Apache-2.0

internal import FoundationEssentials
internal import Glibc

/// The default of `memory.limit`: the limit of the process's cgroup, or else a quarter of the machine.
struct MachineMemory {
    /// The machine's memory, in bytes.
    var physical = Int(sysconf(Int32(_SC_PHYS_PAGES))) * Int(sysconf(Int32(_SC_PAGESIZE)))
    /// Returns the text of a file; `nil` if it is missing, as most of those of cgroups are.
    var read: (String) -> String? = { try? String(contentsOfFile: $0, encoding: .utf8) }

    var limit: Int {
        let limits = limitFiles.compactMap {
            read($0)?.split(separator: "\n").first.flatMap { Int($0) }
        }
        // Version 1 states a huge number for no limit, and version 2 `max`.
        return limits.filter { $0 < physical }.min() ?? physical / 4
    }

    /// The files with the limits of the cgroup and its ancestors; a container sees only the last of them.
    private var limitFiles: [String] {
        (read("/proc/self/cgroup") ?? "").split(separator: "\n").flatMap { line -> [String] in
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { return [] }
            let isVersion1 = fields[1].split(separator: ",").contains("memory")
            guard isVersion1 || fields[1].isEmpty else { return [] }
            let (root, name) =
                isVersion1
                ? ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
                : ("/sys/fs/cgroup", "memory.max")
            let folders = fields[2].split(separator: "/").map(String.init)
            return (0...folders.count).map {
                ([root] + folders[..<$0] + [name]).joined(separator: "/")
            }
        }
    }
}
