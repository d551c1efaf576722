// SPDX-License-Identifier: Apache-2.0

extension StoreID {
    /// The former name of ``incarnation(assignment:)``.
    @available(*, deprecated, renamed: "incarnation(assignment:)")
    public func life(assignment: UInt32) -> UInt64 { incarnation(assignment: assignment) }
}
