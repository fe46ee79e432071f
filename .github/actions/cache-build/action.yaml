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
    - shell: bash
      run: |
        key=$(.ci/build-cache key)
        manifest=$(sha256sum <Package.swift)
        {
          echo "BUILD_CACHE_KEY=build-$RUNNER_ARCH-$key-${manifest:0:16}"
          echo "BUILD_CACHE_PATHS<<END"
          .ci/build-cache paths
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
