// Foundation without ICU, for code that the kubectl plugin uses on macOS too.
#if canImport(FoundationEssentials)
@_exported public import FoundationEssentials
#else
@_exported public import Foundation
#endif
