/// `BUILD_COMMIT` or the commit that was checked out during the build; `unknown` without either.
///
/// The attribute keeps the value out of the module's interface, so that a new commit recompiles
/// only this module.
@_semantics("optimize.no.crossmodule")
package func buildCommit() -> String { recordedCommit() }
