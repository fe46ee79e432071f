import ClusterAPI
import Libc

/// Where this process runs, for the words of its messages.
let thisRuntime = RuntimeKind(environment: { environment($0) })

/// What a user types before a verb.
package var cliName: String { thisRuntime.cliName }
