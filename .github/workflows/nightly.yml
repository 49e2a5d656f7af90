# The gate, and each part of the rotation and the searches, on machines of their own. The last job prints the tables.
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
          - { tier: gate }
          - { tier: rotation, part: checks }
          - { tier: rotation, part: live, share: 1/4 }
          - { tier: rotation, part: live, share: 2/4 }
          - { tier: rotation, part: live, share: 3/4 }
          - { tier: rotation, part: live, share: 4/4 }
          - { tier: rotation, part: formats }
          - { tier: rotation, part: module }
          - { tier: rotation, part: versions }
          - { tier: rotation, part: packages }
          - { tier: rotation, part: hosts }
          - { tier: rotation, part: docker }
          - { tier: rotation, part: fresh }
          - { tier: rotation, part: soak }
          - { tier: rotation, part: jepsen, debian: trixie, packages: leiningen gnuplot-nox graphviz }
          - { tier: search, part: seeds }
          - { tier: search, part: soak }
          - { tier: search, part: fuzz }
          - { tier: search, part: jepsen, debian: trixie, packages: leiningen gnuplot-nox graphviz }
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    env:
      ANY_CC: "yes" # these jobs use Debian's compilers
    container:
      image: debian:${{ matrix.debian || 'bookworm' }} # Jepsen needs the Java of trixie
      # The tests make network namespaces, control groups and mounts of their own.
      # An overlay cannot keep its changes on Docker's overlay, so /tmp and /var/tmp are volumes.
      options: --privileged --init --volume /tmp --volume /var/tmp
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends git ca-certificates make ${{ matrix.packages }}
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # earlier releases are built from the history
      - run: chmod 1777 /tmp /var/tmp
      - run: git config --global --add safe.directory "$PWD"
      - run: make test-${{ matrix.tier }} T=${{ matrix.part }} ARGS="--share ${{ matrix.share || '1/1' }}"
        timeout-minutes: 330
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: results-${{ matrix.part }}-${{ strategy.job-index }}
          path: build/results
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
          path: build/results
      # If no part has left results, the table says that nothing has run.
      - run: mkdir -p build/results && find build/results -mindepth 2 -maxdepth 2 -name results -exec cat {} + >build/results/results
      - run: (for tier in search rotation gate; do tests/release/run $tier --table || [ $tier = search ] || failed=1; done; exit ${failed:-0}) | sed 's/^/    /' | tee "$GITHUB_STEP_SUMMARY"
        shell: bash
