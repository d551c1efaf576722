// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The features of editions that affect data; a file sets them for its fields, and a field for itself.
///
/// They count in every syntax, since Java's serializer sends an edition as proto2 with its features.
struct ProtoFeatures {
    private var isPacked: Bool
    private var isRequired = false
    private var isDelimited = false

    init(of file: ProtoFile) {
        isPacked = file.syntax != .proto2
        apply(file.body.options)
    }

    /// The field with the label, the type and the packing that stand for its features.
    ///
    /// - Parameter isInMap: Whether it is a map or a part of one, which is never a group.
    func resolving(_ field: ProtoField, isInMap: Bool) -> ProtoField {
        var features = self
        features.apply(field.options)
        var field = field
        field.isPacked = features.isPacked && field.type.wire != .bytes
        guard !isInMap else { return field }
        if features.isRequired, field.label != .repeated { field.label = .required }
        if features.isDelimited, field.type == .message { field.type = .group }
        return field
    }

    private mutating func apply(_ options: [ProtoOption], under path: [String] = []) {
        for option in options {
            switch (path + option.path, option.value) {
            case (["features"], .message(let members)): apply(members, under: ["features"])
            case (["packed"], .word(let word)): isPacked = word == "true"
            case (["features", "repeated_field_encoding"], .word(let word)):
                isPacked = word == "PACKED"
            case (["features", "field_presence"], .word(let word)):
                isRequired = word == "LEGACY_REQUIRED"
            case (["features", "message_encoding"], .word(let word)):
                isDelimited = word == "DELIMITED"
            default: break
            }
        }
    }
}
