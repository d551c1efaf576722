// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
internal import SwiftProtobuf

/// Merges the first pages of all coordinators into the first page of the cluster.
enum GroupPage {
    /// The size at which a page with descriptions ends: below the 4 MiB that gRPC clients accept by
    /// default.
    static let bytesMax = 3 << 20

    /// Returns the groups up to the first one that a coordinator has not listed or described yet.
    ///
    /// A page has at least one group, however large its description is.
    static func merge(
        _ pages: [Cordwood_V1_ListGroupsResponse], countMax: Int, bytesMax: Int = bytesMax
    ) -> Cordwood_V1_ListGroupsResponse {
        let end = pages.compactMap(lastName).min(by: GroupServiceProvider.isListed)
        let groups = pages.flatMap(\.groups)
            .sorted { GroupServiceProvider.isListed($0.name, before: $1.name) }
        // Keyed by bytes, since two spellings of one name are equal as strings.
        let descriptions = Dictionary(
            pages.flatMap(\.descriptions).map { (Array($0.group.name.utf8), $0) },
            uniquingKeysWith: { first, _ in first })
        var page = Cordwood_V1_ListGroupsResponse()
        var bytes = 0
        for group in groups.prefix(countMax) {
            if let end, GroupServiceProvider.isListed(end, before: group.name) { break }
            if let description = descriptions[Array(group.name.utf8)] {
                bytes += size(of: description) + size(of: group)
                guard bytes <= bytesMax || page.groups.isEmpty else { break }
                page.descriptions.append(description)
            }
            page.groups.append(group)
        }
        if end != nil || page.groups.count < groups.count, let last = page.groups.last {
            page.nextPageToken = last.name
        }
        return page
    }

    /// The size of a message as a field of another one, in bytes.
    static func size(of message: some Message) -> Int {
        // Only messages above 2 GiB cannot be encoded.
        let bytes: [UInt8]? = try? message.serializedBytes()
        return (bytes?.count ?? Int(Int32.max)) + 5
    }

    /// The last group up to which a coordinator's page is complete; `nil` if it has no more.
    private static func lastName(of page: Cordwood_V1_ListGroupsResponse) -> String? {
        guard let listed = page.groups.last?.name else { return nil }
        if let described = page.descriptions.last?.group.name,
            GroupServiceProvider.isListed(described, before: listed)
        {
            return described
        }
        return page.nextPageToken.isEmpty ? nil : listed
    }
}
