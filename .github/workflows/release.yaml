# Publishes a tagged commit. Started by hand, it does everything but sign and publish.
# The steps are in .ci/release, .ci/packaging/package-plugin and Tests/System/test-kind, which
# Tests/System/test-release tests.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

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
      - if: github.ref_type == 'tag'
        run: .ci/release check "$GITHUB_REF_NAME"

  gate:
    needs: check
    uses: ./.github/workflows/gate.yaml
    with:
      # No job of a release uses a cache, which other workflows can write.
      clean: true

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
      # Uses the runner's buildah. The job `kind` catches an image that it has damaged.
      - run: sudo --preserve-env=GITHUB_REPOSITORY,GITHUB_SERVER_URL .ci/release image built
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: built-image-${{ matrix.runner }}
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
    # The programs are linked statically to Debian 12's libraries.
    container:
      image: swift:6.3.1-bookworm
      options: --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      # The image has glibc, expat and zlib from the day when it was built.
      - run: apt-get update -qq --error-on=any && apt-get upgrade -y -qq --with-new-pkgs
        env:
          DEBIAN_FRONTEND: noninteractive
      - run: .ci/release packages built
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: built-packages-${{ matrix.runner }}
          path: built
          if-no-files-found: error
          overwrite: true

  # If this fails, the release has no plugin for that Mac.
  macos:
    needs: gate
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-26, macos-26-intel]
    runs-on: ${{ matrix.runner }}
    env:
      # Has Swift 6.3.1.
      DEVELOPER_DIR: /Applications/Xcode_26.4.1.app/Contents/Developer
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: .ci/packaging/package-plugin built
        # A job that times out counts as cancelled, which would stop the release.
        timeout-minutes: 90
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: built-plugin-${{ matrix.runner }}
          path: built
          if-no-files-found: error
          overwrite: true

  assemble:
    needs: [image, packages, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/release-tools
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: built-*
          path: built
          merge-multiple: true
      - run: .ci/release assemble built assembled
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: assembled
          path: assembled
          if-no-files-found: error
          overwrite: true

  # The oldest and the newest supported Kubernetes, each with the release of kind that built its image.
  kind:
    needs: assemble
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        kubernetes: [v1.29.14, v1.37.0]
        include:
          - kubernetes: v1.29.14
            kind: v0.27.0
            digest: sha256:8703bd94ee24e51b778d5556ae310c6c0fa67d761fae6379c8e0bb480e6fea29
          - kubernetes: v1.37.0
            kind: v0.33.0
            digest: sha256:a1ed56cfb0e7b93589bdf97c8cd566405a265939e3620fc4f5de89adff580ae5
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: helm/kind-action@ef37e7f390d99f746eb8b610417061a60e82a6cc # v1.14.0
        with:
          install_only: true
          ignore_failed_clean: true
          version: ${{ matrix.kind }}
          kubectl_version: ${{ matrix.kubernetes }}
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq etcd-client
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: assembled
          path: assembled
      # Uses the runner's Docker, helm and skopeo.
      - run: Tests/System/test-kind assembled "$NODE_IMAGE"
        env:
          NODE_IMAGE: kindest/node:${{ matrix.kubernetes }}@${{ matrix.digest }}

  # The only job that can write or sign. It builds nothing.
  publish:
    if: github.event_name == 'push'
    needs: kind
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/release-tools
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: assembled
          path: assembled
      - id: provenance
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-checksums: assembled/subjects
      - run: .ci/release publish "$GITHUB_REF_NAME" assembled "$PROVENANCE"
        env:
          GH_TOKEN: ${{ github.token }}
          PROVENANCE: ${{ steps.provenance.outputs.bundle-path }}
