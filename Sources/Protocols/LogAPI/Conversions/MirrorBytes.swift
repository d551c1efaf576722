// SPDX-License-Identifier: Apache-2.0

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

extension Cordwood_V1_ReadMirrorSourceResponse {
    /// The batches, for modules without Foundation.
    package var batchBytes: [UInt8] {
        get { [UInt8](batches) }
        set { batches = Data(newValue) }
    }
}
