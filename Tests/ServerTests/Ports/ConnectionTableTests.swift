import GRPC
import NIOCore
import Server
import Testing

@Suite struct ConnectionTableTests {
    /// Connections 0 to 2 fill it.
    private func fullTable(reserve: Int = 4) -> ConnectionTable<Int> {
        var table = ConnectionTable<Int>(limit: 3, reserve: reserve)
        for (id, address) in ["app", "leak", "leak"].enumerated() {
            _ = table.open(id, from: address)
        }
        return table
    }

    @Test func `beyond the limit, only a connection that claims the reserve stays`() {
        var table = fullTable()
        #expect(table.isFull && table.mayAccept)
        for id in 3...5 { _ = table.open(id, from: "app") }
        let stays = [table.decide(3, claimsReserve: false), table.decide(4, claimsReserve: true)]
        #expect(stays == [false, true])
        #expect(table.busiest?.address == "leak" && table.busiest?.count == 2)
        table.close(1)
        let getsFreePlace = table.decide(5, claimsReserve: false)
        #expect(getsFreePlace && table.isAdmitted(5) && table.busiest?.address == "app")
    }

    @Test func `a flood of silent connections displaces only itself`() {
        var table = fullTable(reserve: 6)
        _ = table.open(3, from: "leak")
        _ = table.decide(3, claimsReserve: true)
        _ = table.open(4, from: "operator")
        var open: Set<Int> = [3, 4]
        for id in 5..<100 {
            #expect(table.mayAccept)
            open.insert(id)
            guard let evicted = table.open(id, from: "leak") else { continue }
            // Its file descriptor is in use until it has closed.
            #expect(open.count == 6 && !table.mayAccept)
            let stays = table.decide(evicted, claimsReserve: true)
            #expect(!stays)
            table.close(evicted)
            open.remove(evicted)
        }
        #expect(open == [3, 4, 97, 98, 99])
    }

    @Test func `connections that have claimed the reserve cannot keep the next one out`() {
        var table = fullTable()
        for id in 3..<20 {
            #expect(table.mayAccept)
            if let evicted = table.open(id, from: "leak") { table.close(evicted) }
            let stays = table.decide(id, claimsReserve: true)
            #expect(stays)
        }
    }

    @Test func `without a reserve, further connections wait`() {
        var table = fullTable(reserve: 0)
        #expect(!table.mayAccept)
        table.close(0)
        #expect(table.mayAccept)
    }

    @Test func `the claim is read from the first frame, once that is complete`() {
        let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
        func isMade(_ bytes: [UInt8]) -> Bool? { ReserveClaim.isMade(in: ByteBuffer(bytes: bytes)) }
        let frame: [UInt8] = [0, 0, 12, 4, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0xF0, 0xED, 0, 0, 0, 1]
        let claim = preface + frame
        #expect(isMade(claim) == true)
        for count in 0..<claim.count { #expect(isMade(Array(claim.prefix(count))) == nil) }
        let empty: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 0, 0]
        let huge: [UInt8] = [0xFF, 0xFF, 0xFF, 4]
        for bytes in [preface + empty, preface + huge, Array("GET /".utf8)] {
            #expect(isMade(bytes) == false)
        }
    }
}
