// SPDX-License-Identifier: Apache-2.0

extension ReplicaID {
    /// The former name of ``incarnation``.
    @available(*, deprecated, renamed: "incarnation")
    public var life: UInt64 {
        get { incarnation }
        set { incarnation = newValue }
    }

    /// The former name of ``init(node:incarnation:)``.
    @available(*, deprecated, renamed: "init(node:incarnation:)")
    public init(node: UInt64, life: UInt64) { self.init(node: node, incarnation: life) }
}
