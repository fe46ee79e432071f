# Publishes a tagged commit. The steps are in .ci/release, which .ci/test-release tests.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: .ci/release check "$GITHUB_REF_NAME"

  gate:
    needs: check
    uses: ./.github/workflows/gate.yaml

  image:
    needs: gate
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # Uses the runner's buildah.
      - run: sudo --preserve-env=GITHUB_REPOSITORY,GITHUB_SERVER_URL .ci/release image built
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: image-${{ matrix.runner }}
          path: built
          if-no-files-found: error
          overwrite: true

  packages:
    needs: gate
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    # Debian 12 sets the oldest glibc that the packages run on.
    container:
      image: swift:6.3.1-bookworm
      options: --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: .ci/release packages built
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages-${{ matrix.runner }}
          path: built
          if-no-files-found: error
          overwrite: true

  # The only job that can write. It builds nothing, and uses the runner's gh, helm, jq and skopeo.
  publish:
    needs: [image, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          path: built
          merge-multiple: true
      - run: .ci/release assemble built assembled
      - run: .ci/release publish "$GITHUB_REF_NAME" assembled
        env:
          GH_TOKEN: ${{ github.token }}
