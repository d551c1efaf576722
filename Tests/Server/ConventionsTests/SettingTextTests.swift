// SPDX-License-Identifier: Apache-2.0

import Conventions
import Testing

@Suite("Sizes and durations")
struct SettingTextTests {
    @Test("a size reads back as it was written")
    func sizes() {
        for (text, bytes) in [
            ("0", 0), ("17B", 17), ("1KiB", 1024), ("1 kib", 1024), ("1KB", 1000),
            ("10GiB", 10 << 30), ("3TiB", 3 << 40), ("1048576", 1 << 20),
        ] {
            #expect(SettingText.bytes(text) == bytes)
            #expect(SettingText.bytes(SettingText.text(bytes: bytes)) == bytes)
        }
        for text in ["", "GiB", "-1", "1.5B", "1Gib!", "9223372036854775807KiB", "٣MiB"] {
            #expect(SettingText.bytes(text) == nil)
        }
    }

    @Test("a duration reads back as it was written")
    func durations() {
        for (text, milliseconds) in [
            ("0", 0), ("250ms", 250), ("15m", 900_000), ("1h30m", 5_400_000), ("7d", 604_800_000),
        ] as [(String, Int64)] {
            #expect(SettingText.milliseconds(text) == milliseconds)
            let written = SettingText.text(milliseconds: milliseconds)
            #expect(SettingText.milliseconds(written) == milliseconds)
        }
        for text in ["", "10", "s", "1x", "5s5m", "1s1s", "-5s", "1.5s", "9223372036854775807d"] {
            #expect(SettingText.milliseconds(text) == nil)
        }
    }
}
