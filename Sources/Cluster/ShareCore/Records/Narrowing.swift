// SPDX-License-Identifier: Apache-2.0

/// The limit of a delivery whose records have failed repeatedly.
///
/// A record that makes consumers fail would otherwise use up the deliveries of its neighbours. The
/// rule is that of Kafka 4.2 (KAFKA-17541): once half of the deliveries, and at least two, have
/// failed, each delivery has half as many records as the previous one. The last has one record.
///
/// ```
/// limit   records in each delivery, from 100
///     2   100 100
///     3   100 100 1
///     5   100 100 100 50 1
///     8   100 100 100 100 50 25 12 1
/// ```
struct Narrowing {
    /// The number of deliveries that each record of the response has had.
    let deliveries: Int16
    let recordsMax: Int

    /// The narrowing for the next delivery of some records; `nil` if they need none.
    init?(for state: InFlightRecords.DeliveryState, deliveryLimit: Int16) {
        deliveries = state.deliveries
        guard deliveries >= max(2, (deliveryLimit + 1) / 2) else { return nil }
        let isLast = deliveries >= deliveryLimit - 1
        recordsMax = isLast ? 1 : max(1, Int(state.deliverySize) / 2)
    }
}
