// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The types of an Avro schema and of its references, which refer to each other by index.
struct AvroSchema: Sendable {
    enum Kind: String {
        case null, boolean, int, long, float, double, bytes, string
        case array, map, union, record, fixed
        case enumeration = "enum"

        var isPrimitive: Bool { !isNamed && self != .array && self != .map && self != .union }
        var isNamed: Bool { self == .record || self == .enumeration || self == .fixed }
    }

    /// The kind of JSON value that stands for a type.
    enum Shape {
        case null, boolean, number, string, array, object

        init(of value: JSON) {
            self =
                switch value {
                case .null: .null
                case .bool: .boolean
                case .number, .decimal, .numeral: .number
                case .string: .string
                case .array: .array
                case .object: .object
                }
        }
    }

    struct Field {
        var name: String
        var type: Int
        var aliases: [String]
        var defaultValue: JSON?
        /// The members besides name and type, as they were written.
        var attributes: [JSON.Member]
        /// The name as JSON, with its colon.
        var label: [UInt8]
    }

    struct Node {
        var kind: Kind
        /// The full name, or the name of the kind for a type without one.
        var name: String
        /// The branches of a union, or the one type of the items of an array or map.
        var children: [Int] = []
        var fields: [Field] = []
        var symbols: [String] = []
        var size = 0
        /// Full names.
        var aliases: [String] = []
        /// The members that the other properties do not stand for, as they were written.
        var attributes: [JSON.Member] = []
        /// The digits after the point, for the logical type `decimal`.
        var scale: Int?
        /// The logical type of a date or a time.
        var time: TimeType?
        /// Whether two branches of a union have the same shape, so that JSON has to name them.
        var isAmbiguous = false

        /// The accepted values, for a message.
        var expectation: String { time?.expectation ?? name }

        var shape: Shape {
            switch kind {
            case .null: .null
            case .boolean: .boolean
            case .int, .long, .float, .double: .number
            case .bytes, .fixed: scale == nil ? .string : .number
            case .string, .enumeration: .string
            case .array: .array
            case .map, .record, .union: .object
            }
        }
    }

    /// The nodes of references come before the root's own.
    var nodes: [Node] = []
    var firstOwn = 0
    var root = 0

    /// Whether the payload is the data itself: serializers write no length for the schema `bytes`.
    var isPlainBytes: Bool { nodes[root].kind == .bytes && nodes[root].scale == nil }
}
