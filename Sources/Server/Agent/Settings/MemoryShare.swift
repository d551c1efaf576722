// SPDX-License-Identifier: Apache-2.0

/// The part of `memory.limit` that a size has unless it is set.
struct MemoryShare: Sendable {
    let path: SettingPath<Int>
    let divisor: Int
    let sizeMax: Int?

    /// The size for a limit, in whole MiB.
    func size(of limit: Int) -> Int {
        min(max(1, (limit / divisor) >> 20) << 20, sizeMax ?? .max)
    }

    /// A sentence for the reference page.
    var description: String {
        let most = sizeMax.map { ", at most \(SettingText.text(bytes: $0))" } ?? ""
        return "With auto it is 1/\(divisor) of memory.limit\(most)."
    }
}
