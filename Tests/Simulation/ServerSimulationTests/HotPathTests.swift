// SPDX-License-Identifier: Apache-2.0

import ServerSimulation
import Testing

@Suite("The operations whose instructions are counted")
struct HotPathTests {
    /// The gate runs them only for a toolchain with figures.
    @Test("do all of their work", arguments: HotPath.allCases)
    func complete(path: HotPath) throws { try path.run(count: 20) }
}
