/// A snapshot of a simulated member's data: its commands, each in a line, up to a whole number of
/// pages, as a copied database has.
package struct SimulatedSnapshot {
    let commands: [Command]

    package init(_ commands: [Command]) { self.commands = commands }

    package init(reading bytes: [UInt8]) {
        commands = bytes.split(separator: UInt8(ascii: "\n")).map { Command(Array($0)) }
    }

    package var bytes: [UInt8] {
        let lines = commands.flatMap { $0.bytes + [UInt8(ascii: "\n")] }
        let page = 512
        return lines + Array(repeating: UInt8(ascii: "\n"), count: page - lines.count % page)
    }

    package var story: Replica.Story { commands.reduce(into: Replica.Story()) { $0.apply($1) } }
}
