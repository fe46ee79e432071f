/// The release whose members and agents run beside this one's programs during an upgrade. Only its
/// archives also have what it sends.
package let previousRelease = "76ebbee2"

/// Unpacks the archive that `Tests/FixtureTools/make-fixture` made of a release. The caller removes
/// the directory.
///
/// - Parameter paths: The files and directories to unpack; all if empty.
package func unpackRelease(
    _ release: String,
    only paths: [String] = []
) async throws -> TemporaryDirectory {
    guard let tar = installed("tar") else { throw Script.Malformed("tar is not installed") }
    let archive = "\(repositoryRoot())/Tests/EndToEndTests/Testdata/releases/\(release).tar.gz"
    let directory = try TemporaryDirectory("etcd-operator-fixture")
    let options = [
        "--extract", "--no-same-owner", "--file", archive, "--directory", directory.path,
    ]
    let outcome = try await Program.run(tar, options + paths, within: .seconds(120))
    guard outcome.status == 0 else {
        directory.remove()
        throw Script.Malformed("cannot unpack \(archive): \(outcome.errors)")
    }
    return directory
}
