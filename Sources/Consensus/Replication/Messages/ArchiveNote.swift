// SPDX-License-Identifier: Apache-2.0

package import Records

/// An exchange about the records that the members have on disk, before their archive ends.
package enum ArchiveNote: Sendable, Equatable {
    /// The leader tells its local start and asks for the member's; it may order the download too.
    case question(localStart: Offset, ordersDownload: Bool)
    case answer(localStart: Offset)
}
