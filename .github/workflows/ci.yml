name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [unit, check, simulation, package, clients, browser, cluster, logins, federation, jms, upgrade, chaos]
    # The gate installs Debian's packages, and its tests make network namespaces and mount file systems.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests of upgrades build the released versions.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/toolchains
      - if: matrix.part == 'federation' || matrix.part == 'cluster' || matrix.part == 'clients'
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: bash .ci/run ${{ matrix.part }}

  # On the runner itself, which has Docker and reaches a registry.
  containers:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      matrix:
        part: [containers]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: bash .ci/run ${{ matrix.part }}

  tarball:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npx --yes pnpm@12 pack --out "$RUNNER_TEMP/trial/lockstep.tgz"
      - run: cp test/package/application/operating-system.mjs "$RUNNER_TEMP/trial"
      - uses: actions/upload-artifact@v7
        with:
          name: trial
          path: ${{ runner.temp }}/trial

  operating-systems:
    needs: tarball
    runs-on: ${{ matrix.system }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: trial
      - run: npm install --prefix . ./lockstep.tgz
      - run: node operating-system.mjs

  comparisons:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      matrix:
        part: [instructions]
    # Valgrind is controlled through ptrace.
    container:
      image: node:26-bookworm
      options: --cap-add=SYS_PTRACE --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The base is built from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run ${{ matrix.part }}
        env:
          BASE_REVISION: origin/${{ github.base_ref }}

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        part: [full, platforms, reversed, coverage, mutants, seeds, fuzz, conversion]
    # The same as for the gate.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/toolchains
      - if: matrix.part == 'full' || matrix.part == 'platforms' || matrix.part == 'conversion'
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: bash .ci/run ${{ matrix.part }}

  kubernetes:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      matrix:
        part: [kubernetes]
    steps:
      - uses: actions/checkout@v7
        with:
          # The tests upgrade from the last release.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: ./.github/actions/toolchains
      - uses: helm/kind-action@v1
      - run: echo "$HOME/.cache/lockstep/helm/bin" >> "$GITHUB_PATH"
      - run: bash .ci/run ${{ matrix.part }}
