// SPDX-License-Identifier: Apache-2.0

import CCodecs
import Compression
import Foundation
import Testing

@Suite("Libraries of codecs")
struct LibraryTests {
    @Test("a library that is not installed is not there", arguments: ["libnosuch.so.1", ""])
    func missing(library: String) {
        #expect(!find(["crc32"], in: library + "x"))
    }

    @Test("a library that lacks a function is not there")
    func tooOld() {
        #expect(find(["crc32"], in: "libz.so.1"))
        #expect(!find(["crc32", "no_such_function"], in: "libz.so.1"))
    }

    @Test("all codecs are served where scripts/install-tools ran", arguments: Codec.allCases)
    func served(codec: Codec) {
        #expect(codec.isSupported)
    }

    @Test("a library that is installed later is found then")
    func installed() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "codecs-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let file = folder.appending(path: "libcodec.so")
        try #require(Codec.lz4.isSupported)
        let handle = try #require(FileHandle(forReadingAtPath: "/proc/self/maps"))
        let maps = String(decoding: try handle.readToEnd() ?? Data(), as: UTF8.self)
        let line = try #require(maps.split(separator: "\n").first { $0.contains("/liblz4.so") })
        let path = try #require(line.split(separator: " ").last)
        withLibrary(["LZ4F_isError"], file.path) { library in
            #expect(!cordwood_library_is_there(library))
            #expect(throws: Never.self) {
                try FileManager.default.createSymbolicLink(
                    atPath: file.path, withDestinationPath: String(path))
            }
            let end = ContinuousClock.now + .seconds(30)
            while !cordwood_library_is_there(library), .now < end { usleep(1000) }
            #expect(cordwood_library_is_there(library))
        }
    }

    @Test("who lacks a library is told the command that brings it")
    func package() {
        #expect(
            CompressionError.unsupported(.lz4).description
                == "compression codec lz4 is not available: its library is missing; "
                + "install it with 'apt-get install liblz4-1'")
        #expect(
            Codec.allCases.map(\.debianPackage) == [nil, nil, nil, "liblz4-1", "libzstd1"])
    }

    private func find(_ names: [StaticString], in file: String) -> Bool {
        withLibrary(names, file) { cordwood_library_is_there($0) }
    }

    private func withLibrary<Value>(
        _ names: [StaticString], _ file: String,
        _ body: (UnsafeMutablePointer<cordwood_library>) -> Value
    ) -> Value {
        let names: [UnsafePointer<CChar>?] = names.map {
            UnsafeRawPointer($0.utf8Start).assumingMemoryBound(to: CChar.self)
        }
        var functions = [UnsafeMutableRawPointer?](repeating: nil, count: names.count)
        return file.withCString { file in
            names.withUnsafeBufferPointer { names in
                functions.withUnsafeMutableBufferPointer { functions in
                    var library = cordwood_library()
                    library.file = file
                    library.names = names.baseAddress
                    library.functions = functions.baseAddress
                    library.count = names.count
                    return body(&library)
                }
            }
        }
    }
}
