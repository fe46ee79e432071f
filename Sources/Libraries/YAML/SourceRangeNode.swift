/// A node with its source range and unexpanded aliases, which editing needs and `Node` discards.
/// Offsets count Unicode scalars.
struct SourceRangeNode {
    indirect enum Content {
        case scalar(Node.Scalar)
        case alias(String)
        case sequence([SourceRangeNode])
        case mapping([Pair], isFlow: Bool)
    }

    struct Pair {
        let key: SourceRangeNode
        let value: SourceRangeNode

        var isMerge: Bool {
            if case .scalar(let scalar) = key.content { scalar.text == "<<" } else { false }
        }
    }

    let content: Content
    /// `&anchor` or a tag before the value; nil when there is neither.
    let property: String?
    let mark: Mark
    /// The offset of the first character, including any anchor or tag.
    let start: Int
    /// The offset after the last character, excluding trailing comments and blank lines.
    let end: Int

    var isDoubleQuoted: Bool {
        if case .scalar(let scalar) = content { scalar.style == .doubleQuoted } else { false }
    }

    /// `bytes` must be the output of `SourceText.yaml` for input that `Node.parse` accepts.
    static func documents(of bytes: [UInt8]) throws(YAMLError) -> [SourceRangeNode] {
        let events = EventReader(bytes)
        var documents: [SourceRangeNode] = []
        while true {
            switch try events.next().kind {
            case .streamEnd: return documents
            case .documentStart: documents.append(try SourceRangeNode(events.next(), events))
            default: continue
            }
        }
    }

    private init(_ event: ParseEvent, _ events: EventReader) throws(YAMLError) {
        mark = event.mark
        start = event.range.lowerBound
        var end = event.range.upperBound
        switch event.kind {
        case .alias(let name):
            content = .alias(name)
            property = nil
        case .scalar(let scalar, let tag, let anchor):
            content = .scalar(scalar)
            property = SourceRangeNode.property(tag, anchor)
        case .sequenceStart(let tag, let anchor):
            let (items, close) = try SourceRangeNode.items(events, from: end)
            content = .sequence(items)
            property = SourceRangeNode.property(tag, anchor)
            end = close
        case .mappingStart(let tag, let anchor, let isFlow):
            let (pairs, close) = try SourceRangeNode.pairs(events)
            content = .mapping(pairs, isFlow: isFlow)
            property = SourceRangeNode.property(tag, anchor)
            end = isFlow ? close : pairs.last?.value.end ?? end
        default: fatalError("unexpected libyaml event \(event.kind) instead of a value")
        }
        self.end = end
    }

    /// The items and the list's end offset.
    private static func items(
        _ events: EventReader,
        from start: Int
    ) throws(YAMLError) -> ([SourceRangeNode], Int) {
        var items: [SourceRangeNode] = []
        while true {
            let event = try events.next()
            if case .sequenceEnd = event.kind {
                // The end event covers the bracket of a flow list, and is empty for a block list.
                let isFlow = !event.range.isEmpty
                return (items, isFlow ? event.range.upperBound : items.last?.end ?? start)
            }
            items.append(try SourceRangeNode(event, events))
        }
    }

    /// The pairs and the offset after the closing brace.
    private static func pairs(_ events: EventReader) throws(YAMLError) -> ([Pair], Int) {
        var pairs: [Pair] = []
        while true {
            let event = try events.next()
            if case .mappingEnd = event.kind { return (pairs, event.range.upperBound) }
            let key = try SourceRangeNode(event, events)
            pairs.append(Pair(key: key, value: try SourceRangeNode(events.next(), events)))
        }
    }

    private static func property(_ tag: String?, _ anchor: String?) -> String? {
        if let anchor { return "the anchor &\(anchor)" }
        return tag.map { "the tag \($0.prefix(60))" }
    }
}
