// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Buckets
package import Faults
internal import Logging
internal import ObjectStore

/// The outcome of one step of `cordwood remote check`.
package struct BucketCheckStep: Sendable {
    package var name: String
    /// The cause as a word, such as `credentials`, and as a message; `nil` if the step passed.
    package var failure: (reason: String, message: String)?
}

extension Settings {
    /// Tries each call of the configured bucket from this machine; blocks.
    package func checkBucket() throws(Fault) -> [BucketCheckStep] {
        // The steps report the failures.
        let logger = Logger(label: "cordwood") { _ in SwiftLogNoOpLogHandler() }
        guard let access = try RemoteStorage.Access(self, logger: logger) else {
            throw Fault(
                .invalidSetting, "remote.bucket is not set",
                hint: "Pass the server's settings: cordwood remote check --config FILE")
        }
        defer { access.close() }
        return BucketCheck.run(on: access.prompt).map { step in
            BucketCheckStep(
                name: step.name, failure: step.error.map { ($0.reason.rawValue, $0.description) })
        }
    }
}
