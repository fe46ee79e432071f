name: Prepare the Swift container
description: Adds what the scripts in .ci expect and the image swift:6.3.1-bookworm lacks.
runs:
  using: composite
  steps:
    - shell: bash
      env:
        DEBIAN_FRONTEND: noninteractive
      run: |
        # The checkout belongs to the runner's user, and the container runs as root.
        git config --system --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update -qq
        apt-get install -y -qq --no-install-recommends ca-certificates curl jq procps python3 xz-utils zstd
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        micromamba-version: 2.9.0-0
        init-shell: none
        post-cleanup: none
