# For Rocky Linux 9 with PostgreSQL from PGDG. "make rpm" sets the version and makes the sources.
# It uses no macros of Red Hat's, so Debian's rpm builds the same scriptlets, and tests/packages/rpm can run them.

# The PostgreSQL whose libpq is linked. The fence module is built for each one whose headers are installed.
%{!?pgmajorversion:%global pgmajorversion 17}
%global raft_version 0.22.1
# systemd and raftmgrd look here on every architecture.
%global lib %{_exec_prefix}/lib
# Rocky 9's policy knows /run as /var/run.
%global selinux_paths /var/run/raftmgr(-[^/]+)?(/.*)?
%global units raftmgr-address.service 'raftmgr-address@*.service' raftmgrd.service 'raftmgrd@*.service' 'raftmgr-proxy@*.service'
# The Makefile has its own hardening, and links the guard statically.
%undefine _auto_set_build_flags
# raftmgrd names the functions of a backtrace from its own symbol table, so only the debug information is split off.
%global _find_debuginfo_opts -g
%undefine _include_minidebuginfo
%global __provides_exclude_from ^%{lib}/raftmgr/

Name:           raftmgr
Version:        0.10.0
Release:        1%{?dist}
Summary:        Failover manager for PostgreSQL streaming replication
Group:          Applications/Databases
License:        PostgreSQL AND LGPL-3.0-only WITH LGPL-3.0-linking-exception
Source0:        raftmgr-%{version}.tar.gz
Source1:        https://github.com/cowsql/raft/archive/v%{raft_version}/raft-%{raft_version}.tar.gz

BuildRequires:  autoconf
BuildRequires:  automake
BuildRequires:  gcc
BuildRequires:  glibc-static
BuildRequires:  jansson-devel
BuildRequires:  krb5-devel
BuildRequires:  libmicrohttpd-devel
BuildRequires:  libtool
BuildRequires:  libuv-devel
BuildRequires:  lz4-devel
BuildRequires:  make
BuildRequires:  openssl-devel
BuildRequires:  pkgconfig
BuildRequires:  postgresql%{pgmajorversion}-devel
Requires:       coreutils
Requires:       findutils
Requires:       gzip
Requires:       sed
Requires:       tar
Requires:       util-linux
Requires(pre):  coreutils
Requires(pre):  grep
Requires(pre):  sed
Requires(pre):  util-linux
Requires(post): systemd
Requires(preun): coreutils
Requires(preun): grep
Requires(preun): hostname
Requires(preun): sed
Requires(preun): systemd
Requires(preun): util-linux
Requires(postun): systemd
Recommends:     logrotate
Recommends:     (policycoreutils-python-utils if selinux-policy-targeted)
Provides:       bundled(raft) = %{raft_version}

%description
A daemon runs on every PostgreSQL host and on a witness. The daemons form one
Raft group and agree on the primary. Each one starts, stops, promotes and
rewinds the PostgreSQL of its own host. With the default settings no
acknowledged commit is lost.

%prep
%setup -q
mkdir -p build/deps/src/tree
tar -xzf %{SOURCE1} -C build/deps/src/tree --strip-components=1
cp build/deps/src/tree/LICENSE LICENSE.raft
%{?server_headers:ln -s %{server_headers} build/deps}
%{?reused:cp -a %{reused}/gen %{reused}/obj %{reused}/bin build && ln -s %{reused}/deps/libraft build/deps}
sed '1d; /^#DEBHELPER#$/d; s/%%/&&/g' packaging/debian/raftmgr.preinst >build/pre
sed '1d; s/^#DEBHELPER#$/stop_units/; s/deb-systemd-invoke/systemctl/; s/%%/&&/g' packaging/debian/raftmgr.prerm >build/preun

%build
export PKG_CONFIG_PATH=%{_prefix}/pgsql-%{pgmajorversion}/lib/pkgconfig
LIBRAFT_SOURCE=%{SOURCE1} tools/libraft.sh
%make_build all

%install
export PKG_CONFIG_PATH=%{_prefix}/pgsql-%{pgmajorversion}/lib/pkgconfig
%make_install PREFIX=%{_prefix}
chmod 755 %{buildroot}%{lib}/raftmgr/*.so
%{!?_enable_debug_packages:strip %{buildroot}%{_bindir}/raftmgr-* %{buildroot}%{_bindir}/rmctl %{buildroot}%{lib}/raftmgr/*.so %{buildroot}%{lib}/raftmgr/raftmgr-container}
%{!?_enable_debug_packages:strip --strip-debug %{buildroot}%{_bindir}/raftmgrd}
gzip -9n %{buildroot}%{_mandir}/man?/*
(cd %{buildroot}%{_docdir}/raftmgr/examples &&
    ln -sf monitoring/alerts.yml monitoring/prometheus.yml monitoring/grafana-dashboard.json ../reference/raftmgr.conf.sample .)
mkdir -p %{buildroot}%{_sysconfdir}/logrotate.d
mv %{buildroot}%{_docdir}/raftmgr/examples/logrotate %{buildroot}%{_sysconfdir}/logrotate.d/raftmgr
install -D -m 644 packaging/rpm/firewalld.xml %{buildroot}%{lib}/firewalld/services/raftmgr.xml
# The user and its home are those of PGDG's package, which may be installed later.
sed -i 's,^u postgres - ,u postgres 26 ,; s,/postgresql ,/pgsql ,' %{buildroot}%{lib}/sysusers.d/raftmgr.conf
sed -i 's,var-lib-postgresql.mount,var-lib-pgsql.mount,' %{buildroot}%{lib}/systemd/system/*.service

%check
%{buildroot}%{_bindir}/rmctl --version | grep -F %{version}
nm %{buildroot}%{_bindir}/raftmgrd | grep -i ' t hang_watch_run'

%pre -f build/pre
# The rest is the script of the Debian package: it refuses an upgrade for which a cluster is not ready.
set -- upgrade

%post
systemd-sysusers raftmgr.conf || :
systemd-tmpfiles --create raftmgr.conf || :
# Red Hat's own PostgreSQL is confined, and has to read the start latch.
if command -v semanage >/dev/null && selinuxenabled; then
    semanage fcontext --add --type postgresql_var_run_t '%{selinux_paths}' 2>/dev/null || :
    restorecon -R /run/raftmgr* || :
fi
# The unit starts nothing before rmctl init has written a configuration.
[ "$1" -gt 1 ] || systemctl --quiet enable raftmgrd.service || :
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || :
if [ "$1" -gt 1 ]; then
    # PostgreSQL's own unit refuses to start or stop the server of a member. The command refuses any other host.
    for conf in %{_sysconfdir}/raftmgr/raftmgr.conf %{_sysconfdir}/raftmgr/*/raftmgr.conf; do
        [ ! -f "$conf" ] || rmctl -f "$conf" node claim >/dev/null 2>&1 || :
    done
    # Each daemon is back while its lease is valid: PostgreSQL goes on.
    systemctl try-restart %{units} || :
else
    wants=%{_sysconfdir}/systemd/system/multi-user.target.wants
    for unit in "$wants"/raftmgrd*.service "$wants"/raftmgr-p*@*.service; do
        [ ! -L "$unit" ] || systemctl start "${unit##*/}" || :
    done
fi

%preun -f build/preun
[ "$1" -eq 0 ] || exit 0
stop_units() {
    [ ! -d /run/systemd/system ] || systemctl stop 'raftmgr-pgbouncer@*.service' %{units} || :
    systemctl --quiet --no-reload disable raftmgrd.service || :
    rm -f /etc/systemd/system/timers.target.wants/raftmgr-drill*.timer
}
# The rest is the script of the Debian package: it hands each primary over, stops the units, and warns of what is left.
set -- remove

%postun
[ "$1" -gt 0 ] || ! command -v semanage >/dev/null || semanage fcontext --delete '%{selinux_paths}' 2>/dev/null || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files
%license LICENSE LICENSE.raft
%{_docdir}/raftmgr
%config(noreplace) %{_sysconfdir}/logrotate.d/raftmgr
%{_bindir}/raftmgr*
%{_bindir}/rmctl
%{lib}/firewalld/services/raftmgr.xml
%{lib}/raftmgr
%{lib}/systemd/system/raftmgr*.service
%{lib}/systemd/system/raftmgr*.timer
%{lib}/systemd/system-generators/raftmgr-generator
%{lib}/sysusers.d/raftmgr.conf
%{lib}/tmpfiles.d/raftmgr.conf
%{_datadir}/bash-completion
%{_datadir}/zsh
%{_mandir}/man[158]/*

%changelog
* Sun Jan 10 2027 The raftmgr developers - 0.10.0-1
- CHANGELOG.md lists the changes.

* Tue Jan 05 2027 The raftmgr developers - 0.9.0-1
- CHANGELOG.md lists the changes.

* Mon Jan 04 2027 The raftmgr developers - 0.8.0-1
- CHANGELOG.md lists the changes.

* Fri Jan 01 2027 The raftmgr developers - 0.7.0-1
- CHANGELOG.md lists the changes.

* Thu Dec 31 2026 The raftmgr developers - 0.6.0-1
- CHANGELOG.md lists the changes.

* Thu Dec 31 2026 The raftmgr developers - 0.5.0-1
- CHANGELOG.md lists the changes.

* Wed Dec 30 2026 The raftmgr developers - 0.4.0-1
- CHANGELOG.md lists the changes.

* Mon Dec 28 2026 The raftmgr developers - 0.3.0-1
- CHANGELOG.md lists the changes.
