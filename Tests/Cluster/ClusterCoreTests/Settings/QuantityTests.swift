// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("Quantities")
struct QuantityTests {
    @Test("numbers are read exactly, with an exponent too")
    func integers() {
        let values: KeyValuePairs<String, Int64> = [
            "6.048e+08": 604_800_000, "1E3": 1000, "-1": -1, "-1e+00": -1,
            "604800000.0": 604_800_000,
            "9.007199254740993e+15": 9_007_199_254_740_993, "9.223372036854776e+18": .max,
            "2500e-2": 25, "0e127": 0,
        ]
        for (text, value) in values { #expect(Quantity.integer(text) == value, "\(text)") }
    }

    @Test(
        "a number that is not whole, too large or ambiguous is refused",
        arguments: [
            "", "e", "1e", "e5", ".", "-.5e1", "1.5", "6.048e+02", "60.000", "1,000", "1.000.000",
            "1e19", "1e127", "1e-128", "1e999", "1e1e1", "1.-5e2", "0x10", "nan", "inf", "٣",
        ])
    func refusedIntegers(_ text: String) { #expect(Quantity.integer(text) == nil) }

    @Test("sizes have the units of Kubernetes too")
    func sizes() {
        let values: KeyValuePairs<String, Int64> = [
            "2Gi": 2 << 30, "512mi": 512 << 20, "1.5GiB": 3 << 29, "1 KB": 1000, "5k": 5000,
            "2G": 2_000_000_000, "1.073741824e+09": 1 << 30, "7B": 7,
        ]
        for (text, value) in values { #expect(Quantity.bytes(text) == value, "\(text)") }
        for text in [
            "512m", "1g", "-1", "-1Gi", "Gi", "0.1Ki", "1.000MB", "9999999Ti", "1i", "1bb",
        ] {
            #expect(Quantity.bytes(text) == nil, "\(text)")
        }
    }
}
