import Adapters
import ClusterAPI
import Controller
import DiskIO

/// Reads the output of a snapshot tool that has one JSON object on each line.
struct FileLines {
    private let file: any DiskFile
    private var offset: Int64 = 0
    private var rest: ArraySlice<UInt8> = []
    /// The position in the file of the line that `next` has returned.
    private(set) var lastLine: Range<Int64> = 0..<0

    init(_ file: any DiskFile) { self.file = file }

    /// Reads a line again.
    func read<Line: Decodable>(_ type: Line.Type, at line: Range<Int64>) throws(OperatorError)
        -> Line
    {
        let bytes = try onDisk { () throws(DiskError) in
            try file.read(at: line.lowerBound, count: line.count)
        }
        return try decode(type, bytes[...])
    }

    /// Nil at the end.
    mutating func next<Line: Decodable>(_ type: Line.Type) throws(OperatorError) -> Line? {
        while true {
            if let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
                let line = rest[..<end]
                let start = offset - Int64(rest.count)
                lastLine = start..<start + Int64(line.count)
                rest = rest[(end + 1)...]
                return try decode(type, line)
            }
            let start = offset
            let piece = try onDisk { [file] () throws(DiskError) in
                try file.read(at: start, count: 1 << 20)
            }
            if piece.isEmpty { return nil }
            offset += Int64(piece.count)
            rest = ArraySlice(Array(rest) + piece)
        }
    }

    private func decode<Line: Decodable>(_ type: Line.Type, _ line: ArraySlice<UInt8>)
        throws(OperatorError) -> Line
    {
        if let value = try? JSON.decode(type, from: line) { return value }
        let text = String(decoding: line.prefix(300), as: UTF8.self)
        throw OperatorError(.process, "cannot parse the keys of a snapshot: \(text)")
    }
}
