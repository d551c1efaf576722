// SPDX-License-Identifier: Apache-2.0

package import LogAPI

extension CordwoodClient {
    /// Says which records go sooner after a change of settings, and changes nothing.
    ///
    /// - Parameter topic: `nil` for the defaults.
    /// - Returns: `nil` if the server is of an earlier release, which cannot tell.
    package func previewSettings(
        of topic: String?, set: [String: String], reset: [String]
    ) async throws(CordwoodError) -> [Cordwood_V1_RecordRemoval]? {
        guard let topic else {
            var request = Cordwood_V1_PreviewTopicDefaultsRequest()
            request.set = set
            request.reset = reset
            return try await readIfImplemented(request)?.removals
        }
        var request = Cordwood_V1_PreviewTopicSettingsRequest()
        request.name = topic
        request.set = set
        request.reset = reset
        return try await readIfImplemented(request).map { $0.hasRemoval ? [$0.removal] : [] }
    }
}
