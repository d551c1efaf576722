// SPDX-License-Identifier: Apache-2.0

internal import Sharing

/// One log's part of a ``ProducerTally``, which ends with the log.
final class ProducerShare {
    let tally: Shared<ProducerTally>
    var count = 0 {
        didSet { if count != oldValue { tally.with { $0.count += count - oldValue } } }
    }

    init(of tally: Shared<ProducerTally>) { self.tally = tally }

    deinit { tally.with { [count] in $0.count -= count } }
}
