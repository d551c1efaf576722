// SPDX-License-Identifier: Apache-2.0

/// The reason why a line or a record does not have the expected format.
struct BadInput: Error, Equatable {
    var reason: String
    /// A remedy that is more exact than the usual one.
    var hint: String?

    init(_ reason: String, hint: String? = nil) { (self.reason, self.hint) = (reason, hint) }

    /// Bytes of the input in quotes, shortened for a message.
    static func quoted(_ bytes: some Collection<UInt8>) -> String {
        let text = Listing.printable(String(decoding: bytes.prefix(60), as: UTF8.self))
        return "'\(text)\(bytes.count > 60 ? "…" : "")'"
    }
}
