name: ci
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: gcc, image: "gcc:16", runner: ubuntu-24.04 }
          # The compilers that build the packages.
          - { name: bookworm, image: "debian:bookworm", runner: ubuntu-24.04, any_cc: "yes" }
          - { name: bookworm, image: "debian:bookworm", runner: ubuntu-24.04-arm, any_cc: "yes" }
          - { name: trixie, image: "debian:trixie", runner: ubuntu-24.04, any_cc: "yes" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 25
    env:
      ANY_CC: ${{ matrix.any_cc }}
    container:
      image: ${{ matrix.image }}
      # The tests with real servers cut links between network namespaces of their own.
      options: --privileged
    steps:
      - name: git, for the checkout
        run: apt-get update -q && apt-get install -y -q --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: log-${{ matrix.name }}-${{ runner.arch }}
          path: build/log

  # What .ci/run leaves out: seeds with the sanitizers, and a second compiler.
  sanitizers:
    runs-on: ubuntu-24.04
    timeout-minutes: 25
    container: debian:bookworm
    steps:
      - name: git and make
        run: apt-get update -q && apt-get install -y -q --no-install-recommends git ca-certificates make
      - uses: actions/checkout@v4
      - run: make deps-strict
      - run: make sim-asan N=50
      - run: make clang
