// SPDX-License-Identifier: Apache-2.0

/// The former name of ``GroupLagStats``.
@available(*, deprecated, renamed: "GroupLagStats")
public typealias GroupLagFigure = GroupLagStats
