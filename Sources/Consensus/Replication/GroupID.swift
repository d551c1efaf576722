// SPDX-License-Identifier: Apache-2.0

/// The former name of ``RaftGroupID``.
@available(*, deprecated, renamed: "RaftGroupID")
public typealias GroupID = RaftGroupID
