// SPDX-License-Identifier: Apache-2.0

import Bytes
import CommitLog
import Disk
import Records
import SimulatedDisk

/// Keeps a log as the bytes say, ten for each step, with whatever numbers they hold: appends, looks for
/// times, rolls, retention, deletions and restarts.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzStoredNumbers(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let start, count >= 10 else { return 0 }
    let bytes = UnsafeRawBufferPointer(start: start, count: count)
    do {
        var story = try Story()
        for index in stride(from: 0, through: min(count, 640) - 10, by: 10) {
            try story.step(bytes[index], bytes[index + 1], bytes.bigEndian(at: index + 2))
        }
        story.log.checkInvariants()
    } catch {
        preconditionFailure("a sound disk fails: \(error)")
    }
    return 0
}

private struct Story {
    let disk = SimulatedFileSystem(modelsPowerCuts: false)
    var settings = LogSettings()
    var now = Timestamp(milliseconds: 1_700_000_000_000)
    var log: Log

    init() throws {
        try disk.createDirectory("/log")
        settings.segmentSizeMax = 1024
        settings.indexInterval = 1024
        log = try Log(
            directory: "/log", group: 1, on: disk, settings: settings, now: now, seed: 1)
    }

    mutating func step(_ kind: UInt8, _ detail: UInt8, _ number: Int64) throws {
        let time = Timestamp(milliseconds: number)
        switch kind % 10 {
        case 0, 1, 2:
            var builder = BatchBuilder()
            builder.append(
                key: nil, value: [UInt8](repeating: 0, count: Int(detail)), timestamp: time)
            builder.append(key: nil, value: nil, timestamp: now)
            if let failure = log.append([builder.finish()], now: now).failure { throw failure }
            try log.sync()
        case 3: now = time
        case 4:
            let found = try log.snapshot.firstRecord(atOrAfter: time, inflatedSizeMax: 1)
            precondition(found.map { $0.timestamp >= time } ?? true)
        case 5: _ = try log.snapshot.recordWithMaxTimestamp(inflatedSizeMax: 1)
        case 6:
            try log.rollIfOld(now: now)
            log.applyRetention(now: now)
        case 7:
            settings.retentionAge = number < 0 ? nil : number
            settings.retentionSize = number < 0 ? nil : UInt64(number)
            settings.segmentAgeMax = max(1, number)
            try log.configure(settings)
        case 8:
            do throws(LogError) {
                try log.deleteRecords(before: Offset(number))
            } catch {
                guard case .offsetOutOfRange = error else { throw error }
            }
        default:
            try log.close()
            log = try Log(
                directory: "/log", group: 1, on: disk, settings: settings, now: now,
                seed: UInt64(detail))
        }
    }
}
