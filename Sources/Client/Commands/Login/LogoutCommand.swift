// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import CordwoodClient

/// `cordwood logout`.
package struct LogoutCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "logout", abstract: "Delete the tokens that cordwood login has stored.",
        discussion: examples(
            "cordwood logout", "cordwood logout --context production",
            "Does not revoke them, nor end the session at the issuer."))

    @OptionGroup var connection: ClientOptions

    package init() {}

    package func perform(in session: Session) async throws {
        guard let store = try connection.sources(in: session).store, store.login != nil else {
            return session.console.say("not logged in")
        }
        try await store.save(nil)
        session.console.say("logged out of \(store.servers)")
    }
}
