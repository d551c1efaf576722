// SPDX-License-Identifier: Apache-2.0

/// The output buffer of a decoder, which grows as needed.
///
/// The size that the input claims is only a hint: the first allocation is limited by the size of
/// the input, and every allocation by the caller's limit.
enum StepwiseOutput {
    /// The result of one decoder step.
    struct Progress {
        var produced: Int
        /// Whether the whole input was decompressed.
        var hasEnded: Bool
    }

    /// The minimum size of the buffer.
    private static let roomMin = 4 << 10
    /// The size of the buffer from which its copy counts beside the output.
    private static let copySizeMin = 2 << 20
    /// The maximum first allocation per compressed byte; beyond that, the buffer grows in steps.
    private static let inflationLikely = 64

    /// Runs a decoder until its input ends.
    ///
    /// - Parameters:
    ///   - limit: The maximum output size. The buffer may have one more byte, to detect longer
    ///     output.
    ///   - packedCount: The size of the input.
    ///   - claimed: The output size that the input claims, if any.
    ///   - step: Fills the given buffer or reports the end of the input; throws if the input is
    ///     truncated.
    static func collect(
        limit: Int, packedCount: Int, claimed: UInt64?,
        _ step: (UnsafeMutableRawBufferPointer) throws(CompressionError) -> Progress
    ) throws(CompressionError) -> [UInt8] {
        let roomMax = min(limit, Int.max - 1) + 1
        let likely = roomMin + packedCount.multipliedSaturating(by: inflationLikely)
        let guess =
            claimed.map { Int(clamping: $0).addingSaturating(1) }
            ?? packedCount.multipliedSaturating(by: 4)
        var room = min(max(roomMin, min(guess, likely)), roomMax)
        var output: [UInt8] = []
        while true {
            let progress = try unsafe extend(&output, toRoom: room, step)
            guard output.count <= limit else { throw .overLimit(limit: limit) }
            if progress.hasEnded { return output }
            precondition(output.count == room, "a decoder fills its room or ends")
            // Double the size, so that the total cost of copying stays linear.
            // Near the limit, take all of it: untouched pages cost nothing, unlike a large copy.
            let isNearLimit = room >= max(copySizeMin, roomMax / 8)
            room = isNearLimit ? roomMax : min(roomMax, room.multipliedSaturating(by: 2))
        }
    }

    /// Moves the output to a larger array and runs the decoder on the uninitialized rest.
    private static func extend(
        _ output: inout [UInt8], toRoom room: Int,
        _ step: (UnsafeMutableRawBufferPointer) throws(CompressionError) -> Progress
    ) throws(CompressionError) -> Progress {
        var result = Result<Progress, CompressionError>.failure(.damaged)
        let before = output
        output = unsafe [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
            unsafe UnsafeMutableRawBufferPointer(buffer).copyBytes(from: before)
            let free = unsafe UnsafeMutableRawBufferPointer(
                rebasing: UnsafeMutableRawBufferPointer(buffer)[before.count..<room])
            do throws(CompressionError) {
                let progress = try unsafe step(free)
                count = before.count + progress.produced
                result = .success(progress)
            } catch {
                count = before.count
                result = .failure(error)
            }
        }
        return try result.get()
    }
}

extension Int {
    fileprivate func multipliedSaturating(by factor: Int) -> Int {
        let (product, overflow) = multipliedReportingOverflow(by: factor)
        return overflow ? .max / 2 : product
    }

    fileprivate func addingSaturating(_ other: Int) -> Int {
        let (sum, overflow) = addingReportingOverflow(other)
        return overflow ? .max / 2 : sum
    }
}
