name: rocky
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # Builds the rpm on Rocky Linux 9, and runs it on three such hosts with PGDG's PostgreSQL. They are containers, without SELinux.
  rpm:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: sudo podman build -t raftmgr-rocky packaging/rpm
      - name: the package, and a second one to upgrade to
        run: sudo podman run --rm -v "$PWD:/src" -w /src raftmgr-rocky make rpm RPM_RELEASE='1 2'
      - run: sudo env HOSTS=tests/packages/rocky-hosts tests/packages/rpm build/raftmgr-*-1.el9.*.rpm build/raftmgr-*-2.el9.*.rpm
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: rpm-rocky-9
          path: |
            build/raftmgr-*-1.el9.*.rpm
            build/rpm/log
