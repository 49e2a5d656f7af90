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
          - { debian: bookworm, runner: ubuntu-24.04 }
          - { debian: bookworm, runner: ubuntu-24.04-arm }
          - { debian: trixie, runner: ubuntu-24.04 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 25
    container:
      image: debian:${{ matrix.debian }}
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
          name: log-${{ matrix.debian }}-${{ runner.arch }}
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
