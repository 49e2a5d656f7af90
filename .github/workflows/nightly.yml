# The parts of `make test-release`, each on a machine of its own. The last job prints the table of all.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { part: checks }
          - { part: live, share: 1/4 }
          - { part: live, share: 2/4 }
          - { part: live, share: 3/4 }
          - { part: live, share: 4/4 }
          - { part: formats }
          - { part: module }
          - { part: versions }
          - { part: packages }
          - { part: hosts }
          - { part: fresh }
          - { part: seeds }
          - { part: soak }
          - { part: fuzz }
          - { part: jepsen, packages: leiningen gnuplot-nox graphviz }
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    container:
      image: debian:bookworm
      # The tests make network namespaces, control groups and mounts of their own.
      # An overlay cannot keep its changes on Docker's overlay, so /tmp and /var/tmp are volumes.
      options: --privileged --init --volume /tmp --volume /var/tmp
    env:
      # The program that lends hosts. Without this variable of the repository, the part "hosts" is skipped.
      HOSTS: ${{ vars.HOSTS }}
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends git ca-certificates make ${{ matrix.packages }}
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # earlier releases are built from the history
      - run: chmod 1777 /tmp /var/tmp
      - run: git config --global --add safe.directory "$PWD"
      - run: make test-release T=${{ matrix.part }} ARGS="--share ${{ matrix.share || '1/1' }}"
        timeout-minutes: 330
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: results-${{ matrix.part }}-${{ strategy.job-index }}
          path: build/test-release
      - name: the logs of failed clusters
        if: failure()
        run: >
          find /tmp -path '/tmp/raftmgr-*' -type f \( -name '*.log' -o -name '*.csv' -o -name story -o -name case \) |
          tar -czf clusters.tar.gz -T -
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: clusters-${{ matrix.part }}-${{ strategy.job-index }}
          path: clusters.tar.gz

  table:
    needs: test
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - run: sudo apt-get update -q && sudo apt-get install -y -q python3-jsonschema
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: results-*
          path: build/test-release
      # If no part has left results, the table says that nothing has run.
      - run: mkdir -p build/test-release && find build/test-release -mindepth 2 -maxdepth 2 -name results -exec cat {} + >build/test-release/results
      - run: tests/release/run --table | sed 's/^/    /' | tee "$GITHUB_STEP_SUMMARY"
        shell: bash
