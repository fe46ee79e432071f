/// The number of insertions, deletions, substitutions and swaps of adjacent characters that turn
/// one word into the other (optimal string alignment distance).
package func editDistance(_ first: some StringProtocol, _ second: some StringProtocol) -> Int {
    let left = Array(first)
    let right = Array(second)
    guard !left.isEmpty, !right.isEmpty else { return max(left.count, right.count) }
    var beforeLast = [Int]()
    var last = Array(0...right.count)
    for i in 1...left.count {
        var row = [i]
        for j in 1...right.count {
            let change = left[i - 1] == right[j - 1] ? 0 : 1
            var cost = min(last[j] + 1, row[j - 1] + 1, last[j - 1] + change)
            if i > 1, j > 1, left[i - 1] == right[j - 2], left[i - 2] == right[j - 1] {
                cost = min(cost, beforeLast[j - 2] + 1)
            }
            row.append(cost)
        }
        (beforeLast, last) = (last, row)
    }
    return last[right.count]
}
