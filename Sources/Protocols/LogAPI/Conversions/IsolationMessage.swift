// SPDX-License-Identifier: Apache-2.0

public import Faults
public import Records

extension Cordwood_V1_Isolation {
    /// The isolation as the field of a request.
    public init(_ isolation: Isolation) {
        self = isolation == .committed ? .committed : .uncommitted
    }
}

extension Isolation {
    /// The isolation of a request; committed unless it asks for another.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for an unknown value.
    public init(_ message: Cordwood_V1_Isolation) throws(Fault) {
        switch message {
        case .unspecified, .committed: self = .committed
        case .uncommitted: self = .uncommitted
        case .UNRECOGNIZED(let number):
            throw Fault(.invalidArgument, "unknown isolation level \(number)")
        }
    }
}
