// SPDX-License-Identifier: Apache-2.0

package import GroupCore
package import Replication

extension GroupTime {
    /// The cluster's time at a server; no offset expires while the server's clock is in doubt.
    package init(_ time: NodeTime) {
        self.init(milliseconds: time.milliseconds, wallTime: time.wall, countsAge: time.countsAge)
    }
}
