/// `BUILD_COMMIT`, or else the commit that was checked out during the build, or else `unknown`.
///
/// The attribute keeps the value out of the module's interface, so that a new commit recompiles
/// only this module.
@_semantics("optimize.no.crossmodule")
package func buildCommit() -> String { recordedCommit() }
