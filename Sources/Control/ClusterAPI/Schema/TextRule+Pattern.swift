/// The string rules in the form that the CRD needs. A test checks them against `accepts(_:)`.
extension TextRule {
    /// A regular expression valid in both Go and ECMAScript; nil if any string is accepted.
    package var pattern: String? {
        let label = "[a-z0-9]([a-z0-9-]*[a-z0-9])?"
        let name = "[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?"
        let http = "[Hh][Tt][Tt][Pp]"
        switch self {
        case .any: return nil
        case .label, .flagName: return "^\(label)$"
        case .qualifiedName:
            let short = "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
            return "^(\(short)(\\.\(short))*/)?\(name)$"
        case .labelValue: return "^(\(name))?$"
        case .className: return "^(\(label)(\\.\(label))*)?$"
        case .objectName: return "^\(label)(\\.\(label))*$"
        case .secretKey: return "^\\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$"
        case .address: return NetworkAddress.pattern
        case .endpoint:
            let host = "([A-Za-z0-9._-]{1,253}|\\[[0-9A-Fa-f:]{2,39}\\])"
            return "^\\s*(\(http)[Ss]?://)?\(host):[0-9]{1,5}/*\\s*$"
        case .webAddress:
            let path = "(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*"
            return "^\\s*\(http)[Ss]?://[A-Za-z0-9._:\\[\\]-]+\(path)\\s*$"
        case .url: return "^\\s*\(http)[Ss]?://[!-~]+\\s*$"
        case .clusterName: return "^\(label)(/\(label))?$"
        case .timeZone: return "^[A-Za-z0-9][A-Za-z0-9/_+-]{0,63}$"
        case .time:
            let (date, hour) = ("[0-9]{4}-[0-9]{2}-[0-9]{2}", "[0-9]{2}:[0-9]{2}")
            return "^\(date)[Tt ]\(hour):[0-9]{2}(\\.[0-9]{1,9})?([Zz]|[+-]\(hour))$"
        case .version: return "^v?[0-9]{1,4}\\.[0-9]{1,4}(\\.[0-9]{1,4}([+-][A-Za-z0-9.+-]+)?)?$"
        case .path: return "^[^\\x00]+$"
        }
    }

    /// In characters. Rules without a natural limit get a generous one, because the API server's
    /// CEL cost estimate grows with the length.
    package var maxLength: Int {
        switch self {
        case .any: 4096
        case .label(let maxLength): maxLength
        case .qualifiedName: 253 + 1 + 63
        case .labelValue, .flagName: 63
        case .address, .className, .objectName, .secretKey: 253
        case .endpoint: 8 + 253 + 1 + 5
        case .webAddress: 8 + 260
        case .url: 2000
        case .clusterName: 63 + 1 + 63
        case .timeZone: 64
        case .time: 35
        case .version: 63
        case .path: 4095
        }
    }

    /// As in Kubernetes, a key is not `.` and does not start with `..`.
    static func isSecretKey(_ text: String) -> Bool {
        let isPlain = text.allSatisfy { (character: Character) -> Bool in
            guard character.isASCII else { return false }
            return character.isLetter || character.isNumber || "._-".contains(character)
        }
        return isPlain && !text.isEmpty && text != "." && !text.hasPrefix("..")
    }
}
