// SPDX-License-Identifier: Apache-2.0

import LogAPI
import SwiftProtobuf
import Testing

@testable import LogService

@Suite("Pages of groups from several coordinators")
struct GroupPageTests {
    /// A coordinator's page; each letter is a group.
    private func page(
        _ names: String, described: String = "", hasMore: Bool = false
    ) -> Cordwood_V1_ListGroupsResponse {
        .with { page in
            page.groups = names.map { name in .with { $0.name = String(name) } }
            page.descriptions = described.map { name in .with { $0.group.name = String(name) } }
            if hasMore { page.nextPageToken = String(names.suffix(1)) }
        }
    }

    @Test("complete pages are merged in order, also those without descriptions")
    func merges() {
        let merged = GroupPage.merge([page("ac", described: "ac"), page("bd")], countMax: 10)
        #expect(merged == page("abcd", described: "ac"))
    }

    @Test("a page ends where a coordinator has stopped listing or describing")
    func endsEarly() {
        let other = page("bdf", described: "bdf")
        #expect(
            GroupPage.merge([page("ace", described: "ac"), other], countMax: 10)
                == page("abc", described: "abc", hasMore: true))
        #expect(
            GroupPage.merge([page("ac", hasMore: true), other], countMax: 10)
                == page("abc", described: "b", hasMore: true))
    }

    @Test("a page keeps to its limits, but has at least one group")
    func limits() {
        let pages = [page("abc", described: "abc")]
        #expect(GroupPage.merge(pages, countMax: 2) == page("ab", described: "ab", hasMore: true))
        #expect(
            GroupPage.merge(pages, countMax: 10, bytesMax: 1)
                == page("a", described: "a", hasMore: true))
    }
}
