// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import NIOHTTP1

/// A request to a store, before it is signed.
struct Call {
    enum Kind: String {
        case put = "PUT"
        case get = "GET"
        case delete = "DELETE"
        case list = "LIST"

        var method: HTTPMethod { self == .list ? .GET : HTTPMethod(rawValue: rawValue) }

        var permissions: String {
            switch self {
            case .put: "s3:PutObject"
            // Without the second, Amazon denies access to an object that does not exist.
            case .get: "s3:GetObject and s3:ListBucket"
            case .delete: "s3:DeleteObject"
            case .list: "s3:ListBucket"
            }
        }

        /// The permissions on the key of an object that is encrypted with KMS; `nil` for none.
        var keyPermissions: String? {
            switch self {
            case .put: "kms:GenerateDataKey"
            case .get: "kms:Decrypt"
            case .delete, .list: nil
            }
        }

        var counter: WritableKeyPath<BucketStats, Int> {
            switch self {
            case .put: \.puts
            case .get: \.gets
            case .delete: \.deletes
            case .list: \.lists
            }
        }
    }

    var kind: Kind
    /// The whole key of the object; `nil` for a listing.
    var key: String?
    var query: [String: String] = [:]
    /// The headers, with names in lower case.
    var headers: [String: String] = [:]
    var content: ObjectContent?
    var expected = Exchange.Expectation()

    /// The call as messages name it.
    var summary: String { "\(kind.rawValue) \(Refusal.excerpt(key ?? query["prefix"] ?? ""))" }

    /// The error for a response that claims a success which it does not prove.
    func unconfirmed(_ problem: String) -> BucketError {
        BucketError(
            .response,
            "\(summary): \(problem); check remote.endpoint, and any gateway in front of the store")
    }
}
