// SPDX-License-Identifier: Apache-2.0

/// Values by name, in an order that depends only on the operations on the table.
///
/// The last value takes the place of a removed one, so each operation takes constant time.
struct NamedTable<Element: Sendable>: Sendable {
    /// The names, in the order of ``elements``.
    private(set) var names: [String] = []
    private(set) var elements: [Element] = []
    private var positions: [String: Int] = [:]

    var count: Int { elements.count }

    /// The value of a name; setting `nil` removes it.
    subscript(name: String) -> Element? {
        get { positions[name].map { elements[$0] } }
        set {
            switch (positions[name], newValue) {
            case (let index?, let value?): elements[index] = value
            case (let index?, nil): remove(at: index)
            case (nil, let value?):
                positions[name] = elements.count
                names.append(name)
                elements.append(value)
            case (nil, nil): break
            }
        }
    }

    /// Changes a value in place; `nil` if the name is unknown.
    mutating func change<Result>(_ name: String, _ body: (inout Element) -> Result) -> Result? {
        guard let index = positions[name] else { return nil }
        return body(&elements[index])
    }

    private mutating func remove(at index: Int) {
        positions[names[index]] = nil
        let (name, element) = (names.removeLast(), elements.removeLast())
        guard index < elements.count else { return }
        names[index] = name
        elements[index] = element
        positions[name] = index
    }

    /// Traps if names, values and places disagree.
    func checkInvariants() {
        precondition(
            names.count == elements.count && positions.count == names.count,
            "\(names.count) names, \(elements.count) values, \(positions.count) places")
        for (index, name) in names.enumerated() {
            precondition(positions[name] == index, "\(name) is not at its place \(index)")
        }
    }
}
