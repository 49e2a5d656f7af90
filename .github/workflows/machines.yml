# The README's commands on the real systems that `make test-fresh` can only imitate.
name: machines
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # Root with only a container's capabilities, and the distribution's own PostgreSQL or the newest of PGDG.
  container:
    strategy:
      fail-fast: false
      matrix:
        image: ["ubuntu:22.04", "ubuntu:24.04", "debian:bookworm"]
        packages: [distribution, pgdg]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: ${{ matrix.image }}
    env:
      DEBIAN_FRONTEND: noninteractive
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends git ca-certificates make
      - name: PGDG's repository
        if: matrix.packages == 'pgdg'
        run: |
          apt-get install -y -q --no-install-recommends postgresql-common gnupg
          echo | /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh
      - uses: actions/checkout@v4
      - run: make demo
      - run: make test
      - run: make deb

  # A virtual machine, and a user with sudo. Root then runs the tests that need network namespaces too.
  host:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-22.04, ubuntu-24.04]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: make demo
      - run: make test
      - run: sudo make test
