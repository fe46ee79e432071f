// The only file that calls libyaml. It wraps the parser and the emitter in Swift types.
private import CLibYAML
import Encoding

struct ParseEvent {
    enum Kind {
        case streamStart
        case streamEnd
        case documentStart
        case documentEnd
        case alias(String)
        case scalar(Node.Scalar, tag: String?, anchor: String?)
        case sequenceStart(tag: String?, anchor: String?)
        case sequenceEnd
        case mappingStart(tag: String?, anchor: String?, isFlow: Bool)
        case mappingEnd
    }

    let kind: Kind
    let mark: Mark
    /// The source range, in Unicode scalars. A block or an empty value ends where the next token
    /// begins.
    let range: Range<Int>
}

/// A libyaml parser over a private copy of the input, because libyaml keeps a pointer into it. Safe
/// because the class frees both and returns only copies.
@safe final class EventReader {
    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let text: UnsafeMutableBufferPointer<UInt8>

    init(_ bytes: [UInt8]) {
        unsafe text = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: max(1, bytes.count))
        _ = unsafe text.initialize(from: bytes)
        unsafe parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        guard unsafe yaml_parser_initialize(parser) == 1 else {
            fatalError("libyaml could not allocate a parser")
        }
        unsafe yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        unsafe yaml_parser_set_input_string(parser, text.baseAddress, bytes.count)
    }

    deinit {
        unsafe yaml_parser_delete(parser)
        unsafe parser.deallocate()
        unsafe text.deallocate()
    }

    /// The next event. Must not be called after an error or the end of the stream.
    func next() throws(YAMLError) -> ParseEvent {
        var event = unsafe yaml_event_t()
        guard unsafe yaml_parser_parse(parser, &event) == 1 else { throw problem() }
        defer { unsafe yaml_event_delete(&event) }
        let mark = unsafe Mark(event.start_mark)
        let start = unsafe event.start_mark.index
        let end = unsafe max(start, event.end_mark.index)
        return unsafe ParseEvent(kind: kind(of: event), mark: mark, range: start..<end)
    }

    private func kind(of event: yaml_event_t) -> ParseEvent.Kind {
        switch unsafe event.type {
        case YAML_STREAM_START_EVENT: return .streamStart
        case YAML_STREAM_END_EVENT: return .streamEnd
        case YAML_DOCUMENT_START_EVENT: return .documentStart
        case YAML_DOCUMENT_END_EVENT: return .documentEnd
        case YAML_ALIAS_EVENT: return .alias(unsafe string(event.data.alias.anchor) ?? "")
        case YAML_SCALAR_EVENT:
            let scalar = unsafe event.data.scalar
            let bytes = unsafe UnsafeBufferPointer(start: scalar.value, count: scalar.length)
            let text = unsafe String(decoding: bytes, as: UTF8.self)
            return unsafe .scalar(
                Node.Scalar(text, style: Node.Scalar.Style(scalar.style)),
                tag: string(scalar.tag),
                anchor: string(scalar.anchor)
            )
        case YAML_SEQUENCE_START_EVENT:
            let start = unsafe event.data.sequence_start
            return unsafe .sequenceStart(tag: string(start.tag), anchor: string(start.anchor))
        case YAML_SEQUENCE_END_EVENT: return .sequenceEnd
        case YAML_MAPPING_START_EVENT:
            let start = unsafe event.data.mapping_start
            return unsafe .mappingStart(
                tag: string(start.tag),
                anchor: string(start.anchor),
                isFlow: start.style == YAML_FLOW_MAPPING_STYLE
            )
        case YAML_MAPPING_END_EVENT: return .mappingEnd
        default: fatalError("unknown libyaml event type")
        }
    }

    private func string(_ text: UnsafeMutablePointer<yaml_char_t>?) -> String? {
        guard let text = unsafe text else { return nil }
        return unsafe String(cString: text)
    }

    private func problem() -> YAMLError {
        let problem = unsafe parser.pointee.problem.map { unsafe String(cString: $0) }
        var message = problem ?? "invalid YAML"
        if unsafe parser.pointee.error == YAML_READER_ERROR {
            // The reader gives an offset in bytes instead of a mark.
            let offset = unsafe parser.pointee.problem_offset
            if unsafe parser.pointee.problem_value == 0 {
                message =
                    "found a NUL byte, as in UTF-32 or in UTF-16 without a byte order mark; "
                    + TextEncodingError.remedy
            }
            return YAMLError(message, at: mark(ofByte: offset))
        }
        let position = unsafe Mark(parser.pointee.problem_mark)
        let lines = unsafe String(decoding: text, as: UTF8.self).lines(through: position.line)
        if let cause = YAMLError(invisibleCharacterIn: lines) { return cause }
        let line = lines.count == position.line ? lines[position.line - 1] : ""
        if let plain = friendlyMessage(for: message, in: line, column: position.column) {
            return YAMLError(plain, at: position)
        }
        if let context = unsafe parser.pointee.context {
            let start = unsafe Mark(parser.pointee.context_mark)
            message += unsafe " (\(String(cString: context)) that began at \(start))"
        }
        if line.contains("::") { message += "; write an IPv6 address in quotes" }
        return YAMLError(message, at: position)
    }

    /// Replaces libyaml's message for common mistakes with one that says how to fix them.
    private func friendlyMessage(for problem: String, in line: Substring, column: Int) -> String? {
        let rest = line.unicodeScalars.dropFirst(column - 1)
        return switch problem {
        case "found character that cannot start any token" where rest.first == "\t":
            "found a tab; YAML is indented with spaces"
        case "found character that cannot start any token" where rest.starts(with: ["`", "`", "`"]):
            "found a Markdown code fence; remove the lines that start with ```"
        case "found character that cannot start any token":
            "a value that starts with @, % or ` needs quotes, as in \"@daily\""
        case "did not find expected alphabetic or numeric character":
            "invalid alias or anchor; a value that starts with * or & needs quotes, "
                + "as in \"*/5 * * * *\""
        case "mapping keys are not allowed in this context":
            "unexpected '?'; a value that starts with ? needs quotes"
        case "mapping values are not allowed in this context":
            "unexpected ':'; check the indentation, or quote a string that contains ': '"
        default: nil
        }
    }

    private func mark(ofByte offset: Int) -> Mark {
        let before = unsafe text.prefix(max(0, offset))
        let newline = UInt8(ascii: "\n")
        let lastLine = unsafe before.split(separator: newline, omittingEmptySubsequences: false)
            .last
        // Continuation bytes of UTF-8 are not columns.
        let columns = unsafe lastLine?.count { $0 & 0xC0 != 0x80 } ?? 0
        return unsafe Mark(line: 1 + before.count { $0 == newline }, column: 1 + columns)
    }
}

/// Emits YAML with two-space indentation and no line folding.
@safe final class EventWriter {
    private let emitter: UnsafeMutablePointer<yaml_emitter_t>
    private var output: [UInt8] = []

    /// The documents, separated by `---`.
    static func text(of documents: [Node]) -> String {
        let writer = EventWriter()
        unsafe writer.emit { unsafe yaml_stream_start_event_initialize(&$0, YAML_UTF8_ENCODING) }
        for (index, document) in documents.enumerated() {
            let isImplicit: Int32 = index == 0 ? 1 : 0
            unsafe writer.emit {
                unsafe yaml_document_start_event_initialize(&$0, nil, nil, nil, isImplicit)
            }
            writer.write(document)
            unsafe writer.emit { unsafe yaml_document_end_event_initialize(&$0, 1) }
        }
        unsafe writer.emit { unsafe yaml_stream_end_event_initialize(&$0) }
        return String(decoding: writer.output, as: UTF8.self)
    }

    private init() {
        unsafe emitter = UnsafeMutablePointer<yaml_emitter_t>.allocate(capacity: 1)
        guard unsafe yaml_emitter_initialize(emitter) == 1 else {
            fatalError("libyaml could not allocate an emitter")
        }
        unsafe yaml_emitter_set_unicode(emitter, 1)
        unsafe yaml_emitter_set_width(emitter, -1)
        let this = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe yaml_emitter_set_output(
            emitter,
            { this, bytes, count in
                guard let this = unsafe this, let bytes = unsafe bytes else { return 0 }
                let writer = unsafe Unmanaged<EventWriter>.fromOpaque(this).takeUnretainedValue()
                unsafe writer.output.append(
                    contentsOf: UnsafeBufferPointer(start: bytes, count: count)
                )
                return 1
            },
            this
        )
    }

    deinit {
        unsafe yaml_emitter_delete(emitter)
        unsafe emitter.deallocate()
    }

    private func write(_ node: Node) {
        switch node.content {
        case .scalar(let scalar): write(scalar, tag: node.tag)
        case .sequence(let items):
            unsafe emit {
                let style = items.isEmpty ? YAML_FLOW_SEQUENCE_STYLE : YAML_BLOCK_SEQUENCE_STYLE
                return unsafe yaml_sequence_start_event_initialize(&$0, nil, nil, 1, style)
            }
            for item in items { write(item) }
            unsafe emit { unsafe yaml_sequence_end_event_initialize(&$0) }
        case .mapping(let pairs):
            unsafe emit {
                let style = pairs.isEmpty ? YAML_FLOW_MAPPING_STYLE : YAML_BLOCK_MAPPING_STYLE
                return unsafe yaml_mapping_start_event_initialize(&$0, nil, nil, 1, style)
            }
            for pair in pairs {
                let style = CoreSchema.style(forText: pair.key)
                write(
                    Node.Scalar(pair.key, style: style == .plain ? .plain : .doubleQuoted),
                    tag: nil
                )
                write(pair.value)
            }
            unsafe emit { unsafe yaml_mapping_end_event_initialize(&$0) }
        }
    }

    private func write(_ scalar: Node.Scalar, tag: Tag?) {
        // Tags are not emitted, so choose a style that resolves to the tagged type.
        let style =
            switch tag {
            case nil: scalar.style
            case .string: CoreSchema.style(forText: scalar.text)
            default: Node.Scalar.Style.plain
            }
        // libyaml needs a non-null pointer even for an empty string, so append a byte.
        let bytes = Array(scalar.text.utf8) + [0]
        unsafe emit { event in
            unsafe bytes.withUnsafeBufferPointer { bytes in
                let count = Int32(bytes.count - 1)
                let text = bytes.baseAddress
                return unsafe yaml_scalar_event_initialize(
                    &event,
                    nil,
                    nil,
                    text,
                    count,
                    1,
                    1,
                    style.code
                )
            }
        }
    }

    private func emit(_ make: (inout yaml_event_t) -> Int32) {
        var event = unsafe yaml_event_t()
        guard unsafe make(&event) == 1, unsafe yaml_emitter_emit(emitter, &event) == 1 else {
            let problem = unsafe emitter.pointee.problem.map { unsafe String(cString: $0) }
            fatalError("libyaml could not write a tree: \(problem ?? "out of memory")")
        }
    }
}

extension Mark {
    fileprivate init(_ mark: yaml_mark_t) {
        self.init(line: mark.line + 1, column: mark.column + 1)
    }
}

extension Node.Scalar.Style {
    fileprivate init(_ style: yaml_scalar_style_t) {
        switch style {
        case YAML_SINGLE_QUOTED_SCALAR_STYLE: self = .singleQuoted
        case YAML_DOUBLE_QUOTED_SCALAR_STYLE: self = .doubleQuoted
        case YAML_LITERAL_SCALAR_STYLE: self = .literal
        case YAML_FOLDED_SCALAR_STYLE: self = .folded
        default: self = .plain
        }
    }

    fileprivate var code: yaml_scalar_style_t {
        switch self {
        case .plain: YAML_PLAIN_SCALAR_STYLE
        case .singleQuoted: YAML_SINGLE_QUOTED_SCALAR_STYLE
        case .doubleQuoted: YAML_DOUBLE_QUOTED_SCALAR_STYLE
        case .literal: YAML_LITERAL_SCALAR_STYLE
        case .folded: YAML_FOLDED_SCALAR_STYLE
        }
    }
}
