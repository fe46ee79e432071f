name: Cache the build
description: >-
  Restores the newest optimized build in .build, and saves it if the job passes. Test results and
  downloaded tools are left out, so that each run makes its own. A release must not use this.
inputs:
  save:
    description: Whether to save. Only a job that builds every test may.
    default: "true"
runs:
  using: composite
  steps:
    # A build holds absolute paths, and depends on the compiler and on the libraries' headers.
    - shell: bash
      run: |
        .ci/setup
        system=$({ pwd; swift --version 2>&1; dpkg-query -W 'lib*-dev' zlib1g-dev; } | sha256sum)
        manifest=$(sha256sum <Package.swift)
        {
          echo "BUILD_CACHE_KEY=build-$RUNNER_ARCH-${system:0:16}-${manifest:0:16}"
          echo "BUILD_CACHE_PATHS<<END"
          printf '.build/%s\n' '*-linux-gnu/release' build.db checkouts mtimes.json plugins \
            plugin-tools.yaml release.yaml repositories workspace-state.json
          echo END
        } >>"$GITHUB_ENV"
    - if: inputs.save == 'true'
      uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ${{ env.BUILD_CACHE_PATHS }}
        key: ${{ env.BUILD_CACHE_KEY }}-${{ github.sha }}
        restore-keys: ${{ env.BUILD_CACHE_KEY }}-
    - if: inputs.save != 'true'
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ${{ env.BUILD_CACHE_PATHS }}
        key: ${{ env.BUILD_CACHE_KEY }}-${{ github.sha }}
        restore-keys: ${{ env.BUILD_CACHE_KEY }}-
    - shell: bash
      run: .ci/restore-mtimes
