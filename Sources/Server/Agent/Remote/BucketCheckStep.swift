// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Buckets
internal import ClusterCore
package import Faults
internal import HostCore
internal import Logging
internal import ObjectStore
internal import PosixDisk

/// The outcome of one step of `cordwood remote check`.
package struct BucketCheckStep: Sendable {
    /// The name of the step that checks whether the server's cluster can use the bucket.
    package static let clusterName = "cluster"

    package var name: String
    /// The cause as a word, such as `credentials`, and as a message; `nil` if the step passed.
    package var failure: (reason: String, message: String)?
}

extension BucketCheckStep {
    fileprivate init(_ name: String, _ error: BucketError?) {
        self.init(name: name, failure: error.map { ($0.reason.rawValue, $0.description) })
    }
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
        var steps = BucketCheck.run(on: access.prompt).map { BucketCheckStep($0.name, $0.error) }
        guard steps.allSatisfy({ $0.failure == nil }) else { return steps }
        do throws(Fault) {
            guard let mark = try BucketIdentityFile.read(in: dataDirectory, on: PosixFileSystem()),
                mark.token != nil
            else { return steps }
            steps.append(
                BucketCheckStep(BucketCheckStep.clusterName, mark.check(access.prompt)))
        } catch {
            steps.append(
                BucketCheckStep(
                    name: BucketCheckStep.clusterName, failure: ("data_directory", error.message)))
        }
        return steps
    }
}
