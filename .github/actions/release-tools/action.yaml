name: Install the release's tools
description: Puts the tools of .ci/packaging/release-tools on PATH.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        micromamba-version: 2.9.0-0
        init-shell: none
        post-cleanup: none
    - shell: bash
      run: .ci/packaging/release-tools >>"$GITHUB_PATH"
