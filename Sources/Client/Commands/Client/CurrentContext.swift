// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import PosixDisk

/// The context that commands use by default.
///
/// Its name is in the file `context` beside `client.yaml`, so that the user's file is never rewritten.
enum CurrentContext {
    static func name(in session: Session) -> String {
        let stored = path(in: session).flatMap { FileManager.default.contents(atPath: $0) }
            .map { String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .newlines) }
        return session.variable("CORDWOOD_CONTEXT") ?? stored ?? ClientFile.defaultContext
    }

    static func store(_ name: String, in session: Session) async throws {
        guard let path = path(in: session) else { return }
        try await BlockingCalls(label: "context").run {
            if name != ClientFile.defaultContext {
                try AtomicFile.write(Array("\(name)\n".utf8), to: path, isPrivate: true)
            } else if FileManager.default.fileExists(atPath: path) {
                try FileManager.default.removeItem(atPath: path)
            }
        }
    }

    private static func path(in session: Session) -> String? {
        ClientFile.path(in: session).map { $0.dropLast("client.yaml".count) + "context" }
    }
}
