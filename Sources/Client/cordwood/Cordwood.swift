// SPDX-License-Identifier: Apache-2.0

import ServerCommands

@main
struct Cordwood {
    static func main() async { await Program.main() }
}
