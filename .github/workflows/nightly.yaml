# Runs .ci/nightly: all of it on the runner that LAB_RUNNER names, or else the parts that need no lab.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency: nightly

defaults:
  run:
    # Unlike the default shell, this one has pipefail.
    shell: bash

jobs:
  lab:
    if: vars.LAB_RUNNER != ''
    runs-on: ${{ vars.LAB_RUNNER }}
    # Each part has its own limit. This one exceeds their sum, so that every part gets its turn.
    timeout-minutes: 5760
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The upgrade part builds the previous release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/cache-build
      - run: .ci/nightly
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: violations
          path: .build/nightly/violations
          include-hidden-files: true
          if-no-files-found: ignore

  parts:
    if: vars.LAB_RUNNER == ''
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - run: echo "::warning::The Kubernetes scenarios and the VM tests did not run. They need LAB_RUNNER; see CONTRIBUTING.md."
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        run: .ci/nightly --list --no-lab | jq -nRr '"names=\([inputs])"' >>"$GITHUB_OUTPUT"

  # One job for each part, because a hosted job is stopped after six hours.
  hosted:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3.1-bookworm
      # Members outlive the operator, so an init process must reap them. Tests create namespaces.
      # The loop devices that power-loss creates appear only in the host's /dev.
      options: --init --privileged ${{ matrix.part == 'power-loss' && '--volume /dev:/dev' || '' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - uses: ./.github/actions/cache-build
        with:
          # A key is written once, and some parts build nothing. This one is short, and builds all.
          save: ${{ matrix.part == 'crd' }}
      - run: .ci/nightly "$PART"
        env:
          PART: ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: violations-${{ matrix.part }}
          path: .build/nightly/violations
          include-hidden-files: true
          if-no-files-found: ignore
