import HTTPClient
import TestKit

/// A generated request to the JSON gateway. After a change here, record the outcomes again.
struct GatewayInput: Sendable, CustomStringConvertible {
    var method = HTTPRequest.Method.post
    let route: String
    var headers: [(name: String, value: String)] = []
    var body: [UInt8]

    /// `~` in the text stands for the byte 0xE2, which by itself is not UTF-8.
    init(_ route: String, _ text: String) {
        self.route = route
        body = text.utf8.map { $0 == UInt8(ascii: "~") ? 0xE2 : $0 }
    }

    var description: String {
        let text = String(decoding: body.prefix(300), as: UTF8.self)
        return "\(method.rawValue) /v3/\(route) \(headers) \(text.debugDescription)"
    }

    static let all: [GatewayInput] = values + documents + envelopes + mutations

    private static let put = #"{"key":"eA==","value":"eQ=="}"#

    /// Values for fields of any type, separated by spaces; `␣` is a space within one.
    private static let common = #"null true false 0 1 "" "1" [] {} [null] "true" "null" TRUE nul"#
    private static let integers = #"""
        7 "7" -1 -0 "-0" +7 "+7" 07 "07" 7. .7 7.0 "7.0" 7.5 7e0 "7E+0" 70e-1 71e-1 0.7e1 0.07e2
        7e 0e99999999999 1e99999999999 1e19 1e-9 0x7 "0x7" "␣7" "7␣" "\t7" "\u0037" "7x" "NaN" -
        [7] 9007199254740993 9223372036854775807 "9223372036854775808" -9223372036854775808
        -9223372036854775809 18446744073709551615 18446744073709551616 9007199254740993.0
        """#
    private static let base64 = #"""
        "YQ==" "YQ=" "YQ" "YQ===" "YR==" "Y" "Y===" "====" "=" "YWI=" "YWI" "YWI==" "YWJj" "YWJj="
        "YWJjZ" "YQ==YQ==" "=YQ=" "Y=Q=" "+/+/" "-_-_" "+_+_" "-w" "-w==" "+w" "\/\/8=" "YQ==\n"
        "YQ\n" "YQ\r\n" "Y\nQ=\n=\r\n" "YWJj\n" "\n" "YQ␣==" "␣YQ==" "YQ\t==" "YQ\u003d\u003D"
        "YQ\\u003d=" "YQ\u0000=" "é===" "YQ~=" "!" 'YQ==' [97,98] [97,null] [256] [-0] [97.0]
        ["97"]
        """#
    private static let enums = #"""
        2 "2" 2.0 2e0 2.5 -0 4294967298 "DESCEND" "descend" "␣DESCEND" "D\u0045SCEND" "GREATER"
        "VALUE" "OTHER" DESCEND ["DESCEND"]
        """#
    private static let strings = #"""
        "r" "é" "\u00e9" "\ud83d\ude00" "\ud83d" "\ude00" "\ud83dx" "\ud83d\u0041" "\ufffd" "~"
        "a~~b" "\ud83d\ud83d\ude00" "\u0000" "\"\\\/\b\f\n\r\t" "\a" "\u12" "\u+123" "\U0041" "\'"
        "r
        """#
    private static let messages = #"""
        {"request_put":{"key":"eA=="}} {"requestPut":{"key":"eA=="},"request_range":null}
        {"request_put":{"key":"eA=="},"request_range":{"key":"YQ=="}} {"request_put":null}
        {"request_delete_range":{"key":"YQ=="},"request_put":{"key":"eA=="}} {"request_put":[]}
        {"request_range":{"key":"!"},"request_put":{"key":"eA=="}} {"request_txn":{}} {},
        {"request_put":{"key":"eA=="},"request_put":{"value":"eQ=="}}
        {"RequestPut":{"key":"eA=="}} {"requestPut":{"key":"eA=="},"request_put":{"key":"eQ=="}}
        {"request_txn":{"success":[null]}}
        """#
    private static let members = #"""
        "value":"eg==" "value":null "value":1,"value":"eg==" "Value":"eg==" "VALUE":1
        "v\u0061lue":"" "prev_kv":true "prevKv":true "prevkv":true "PrevKv":true
        "prevKv":true,"prev_kv":false "prev_kv":true,"prevKv":false "prevKv":null,"prev_kv":true
        "prev_kv":1,"prevKv":true "x":1,"x":2 "":1 "[x]":1 "@type":"x" "~":1 "\ud800":1 "x" "x":
        x:1 /**/"x":1 "x":1, "x":[1,] "x":[1␣2] "x":{"a"} "x":{1:2} "x":[} "x":1e999 "x":Infinity
        "x":"\ud800" "x":[{"y":"~"}]
        """#

    private static func words(_ text: String) -> [String] {
        text.split(whereSeparator: \.isWhitespace).map { $0.replacing("␣", with: " ") }.map {
            String($0)
        }
    }

    /// Requests with `%` where a value goes, and the values to try there.
    private static let templates: [(route: String, json: String, values: String)] = [
        ("kv/put", #"{"key":%,"value":"eQ=="}"#, base64),
        ("kv/put", #"{"key":"eA==","value":%}"#, base64),
        ("kv/put", #"{"key":"eA==","lease":%}"#, integers),
        ("kv/put", #"{"key":"YQ==","ignoreValue":%}"#, ""),
        ("kv/put", #"{"key":"YQ==","value":"eQ==",%}"#, members),
        ("kv/put", #"{"key":"eA==","unknown":%}"#, strings + " " + integers),
        ("kv/range", #"{"key":"YQ==","range_end":"eg==","limit":%}"#, integers),
        ("kv/range", #"{"key":"YQ==","rangeEnd":"eg==","sort_order":%}"#, enums),
        ("kv/range", #"{"key":"YQ==","rangeEnd":"eg==","x":1,"sortOrder":%}"#, enums),
        ("kv/deleterange", #"{"key":"YQ==","range_end":%}"#, base64),
        ("kv/deleterange", #"{"key":"YQ==","prev_kv":%}"#, ""),
        ("kv/txn", #"{"success":[%]}"#, messages),
        ("kv/txn", #"{"failure":%}"#, ""),
        ("kv/txn", #"{"compare":[%]}"#, ""),
        ("kv/txn", #"{"compare":[{"key":"YQ==","result":%,"version":0}]}"#, enums),
        ("kv/txn", #"{"compare":[{"key":"YQ==","target":"LEASE","lease":%}]}"#, integers),
        ("kv/txn", #"{"compare":[{"key":"YQ==","target":3,"value":"MQ==","lease":%}]}"#, ""),
        ("kv/txn", #"{"compare":[{"key":"YQ==","target":3,"value":"MQ==","version":%}]}"#, ""),
        ("kv/txn", #"{"compare":[{"key":"Yg==","range_end":%,"result":1}]}"#, base64),
        ("lease/grant", #"{"TTL":60,"ID":%}"#, integers),
        ("lease/grant", #"{"ID":8,"TTL":6%}"#, #"0 e1 0.0 0,"ttl":90 0,"TTL":90 0,"id":9"#),
        ("lease/keepalive", #"{"ID":%}"#, integers),
        ("lease/keepalive", #"{"ID":7}%{"ID":8}"#, #"␣ , {"ID":[]} {"ID":7}"#),
        ("cluster/member/promote", #"{"ID":%}"#, integers),
        ("auth/role/add", #"{"name":%}"#, strings),
    ]

    private static var values: [GatewayInput] {
        templates.flatMap { template in
            words(common + " " + template.values).map { value in
                GatewayInput(template.route, template.json.replacing("%", with: value))
            }
        }
    }

    /// What may surround a request, and deep nesting.
    private static var documents: [GatewayInput] {
        let frames: [String] = [
            "", " \n", "null", "nullx", "null%", "[%]", "1", "\"x\"", "true", "%x", "%}", "%%",
            "%,",
            " \t\r\n%", "\u{FEFF}%", "\u{C}%", "\0%", "%\0", "%~", "{%}", "{", "{\"x\":\"\t\"}",
        ]
        var inputs: [GatewayInput] = []
        for (route, json) in [("kv/put", put), ("kv/txn", "{}"), ("lease/keepalive", #"{"ID":7}"#)]
        {
            inputs += frames.map { GatewayInput(route, $0.replacing("%", with: json)) }
        }
        func nested(_ start: String, _ middle: String, _ end: String, _ depth: Int) -> String {
            String(repeating: start, count: depth) + middle + String(repeating: end, count: depth)
        }
        for depth in [400, 9999, 10_000, 100_000] {
            let arrays = nested("[", "", "]", depth)
            inputs.append(GatewayInput("kv/put", #"{"key":"eA==","x":\#(arrays)}"#))
        }
        for depth in [5, 140, 500] {
            let last = #"{"success":[{"request_put":\#(put)}]}"#
            let json = nested(#"{"success":[{"request_txn":"#, last, "}]}", depth)
            inputs.append(GatewayInput("kv/txn", json))
        }
        return inputs
    }

    /// Paths, methods and headers.
    private static var envelopes: [GatewayInput] {
        let routes = ["kv/put?value=eg==", "kv/put?%", "kv/put/", "kv/PUT", "kv/put:x", "kv", ""]
        var inputs = routes.map { GatewayInput($0, put) }
        for method in [HTTPRequest.Method.get, .put, .delete] {
            for route in ["kv/put", "kv/missing"] {
                var input = GatewayInput(route, put)
                input.method = method
                inputs.append(input)
            }
        }
        let form = ("Content-Type", "application/x-www-form-urlencoded")
        let headers: [[(name: String, value: String)]] = [
            [form], [("Content-Type", "application/protobuf")], [("Accept", "text/plain")],
            [form, ("X-HTTP-Method-Override", "get")], [form, ("X-HTTP-Method-Override", "POST")],
            [("Content-Type", "application/json"), ("X-HTTP-Method-Override", "GET")],
            [("Grpc-Metadata-A-Bin", "YQ")], [("Grpc-Metadata-A-Bin", "!")],
            [("Grpc-Timeout", "9S")], [("Grpc-Timeout", "9")], [("Grpc-Timeout", "9s")],
        ]
        for fields in headers {
            var input = GatewayInput("kv/put", put)
            input.headers = fields
            inputs.append(input)
        }
        return inputs
    }

    /// Valid requests with one or two bytes inserted, replaced or removed.
    private static var mutations: [GatewayInput] {
        let compare = #""compare":[{"key":"YQ==","result":"GREATER","version":0}]"#
        let originals = [
            GatewayInput("kv/put", #"{"key":"YQ==","value":"eHl6eg==","lease":7,"x":[1.5,null]}"#),
            GatewayInput("kv/range", #"{"key":"YQ==","range_end":"eg==","count_only":true}"#),
            GatewayInput("kv/deleterange", #"{"key": "YQ==", "prevKv": true, "x": "\u00e9"}"#),
            GatewayInput("kv/txn", #"{\#(compare),"success":[{"request_put":\#(put)}]}"#),
        ]
        let alphabet: [UInt8] = Array(#"{}[]:,"\ =-_+/.0eEuA"#.utf8) + [0, 9, 10, 0x7F, 0x80, 0xFF]
        var generator = Generator(seed: 1)
        return (0..<400).map { _ in
            var input = generator.pick(originals)
            for _ in 0...generator.below(2) {
                let index = generator.below(input.body.count)
                switch generator.below(3) {
                case 0: input.body.insert(generator.pick(alphabet), at: index)
                case 1: input.body[index] = generator.pick(alphabet)
                default: input.body.remove(at: index)
                }
            }
            return input
        }
    }
}
