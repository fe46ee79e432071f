# Runs .ci/run, in one of two jobs. The Kubernetes lab needs cgroup v1, which hosted runners lack, so
# it runs only where the variable LAB_RUNNER holds the label of a self-hosted runner.
name: Gate

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      clean:
        description: Build from scratch, and neither read nor write the cache.
        type: boolean
        default: true

permissions:
  contents: read

env:
  # Debian unstable with etcd 3.5.30, so that a new upload cannot fail a good commit. The nightly run
  # takes the current package.
  DEBIAN_SNAPSHOT: 20261030T120000Z
  # The workflow has a cache of its own, and a release must not get a runner's.
  BUILD_CACHE: ""

# Only a pull request's newer commit cancels a run.
concurrency:
  group: gate-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  lab:
    if: >-
      vars.LAB_RUNNER != '' && (github.event_name != 'pull_request' ||
      github.event.pull_request.head.repo.full_name == github.repository)
    runs-on: ${{ vars.LAB_RUNNER }}
    timeout-minutes: 120
    steps:
      # This deletes the .build that an earlier job left on the runner.
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - if: ${{ !inputs.clean }}
        uses: ./.github/actions/cache-build
      - run: .ci/run

  hosted:
    if: >-
      vars.LAB_RUNNER == '' || (github.event_name == 'pull_request' &&
      github.event.pull_request.head.repo.full_name != github.repository)
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: swift:6.3.1-bookworm
      # Members outlive the operator, so an init process must reap them. Tests create namespaces.
      options: --init --privileged
    steps:
      - run: echo "::warning::The Kubernetes scenarios did not run. They need LAB_RUNNER; see CONTRIBUTING.md."
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - if: ${{ !inputs.clean }}
        uses: ./.github/actions/cache-build
      - run: KUBE_LAB_TESTS='' .ci/run
