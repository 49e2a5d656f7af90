# The files of a release, the rpm, and the tests of the packages and of the container image.

.PHONY: current-deb test-reproducible release rpm test-hosts-repository test-hosts-rpm test-docker test-chart

deb release rpm test-hosts-rpm: $(if $(REUSE),all)

# In `make -j2 pg18 deb`, the package waits for the headers.
deb: $(filter pg1%,$(MAKECMDGOALS))

# The tests on hosts share one package, until something that is in it changes.
BUILT_DEB = $(firstword $(wildcard build/raftmgr_$(VERSION)_*.deb))
DEB_SOURCES = Makefile src docs packaging tools $(wildcard *.md build/deps/postgresql-* build/deps/headers-*)
current-deb:
	+@[ -n "$(BUILT_DEB)" ] && [ -z "$$(find $(DEB_SOURCES) -newer $(BUILT_DEB) -print -quit)" ] || $(MAKE) deb

test-reproducible: ## two builds of the Debian package, in different directories and on different days, are equal
	@tests/packages/reproducible $(VERSION)

RELEASE_DIR ?= build/release
RELEASE_MAJORS ?= 13 14 15 16 17 18 19
# Between two releases, VERSION is still that of the last one, and apt would not upgrade to a package with it.
IS_SNAPSHOT = $(and $(filter file,$(origin VERSION)),$(shell grep -x '.. Unreleased' CHANGELOG.md))
release: ## build a signed apt repository, the source and checksums in build/release, and make the tag (SIGNING_KEY=a key of gpg)
	@tools/release.sh "$(SIGNING_KEY)" "$(VERSION)$(if $(IS_SNAPSHOT),+git$(shell date -u -d @$$(tools/source-date.sh) +%Y%m%d%H%M%S))" "$(RELEASE_DIR)" $(RELEASE_MAJORS)

test-hosts-repository: $(BUILD)/bin/writer ## install from that repository, and upgrade from 0.9.0, on new hosts
	+@$(MAKE) $(PARALLEL) $(RELEASES_DIR)/$(PREVIOUS_RELEASE)/built
	tests/packages/repository $(RELEASES_DIR)/$(PREVIOUS_RELEASE)

rpm: ## build an rpm in build/, for Rocky Linux 9 with PGDG (PG_MAJOR=17); installs what that needs
	@tools/rpm.sh $(VERSION) $(RPM_RELEASE)

test-hosts-rpm: ## install, upgrade and erase the rpm on new hosts with PGDG's layout
	@tools/rpm.sh $(VERSION) 1 2
	tests/packages/rpm build/raftmgr-$(VERSION)-1.*.rpm build/raftmgr-$(VERSION)-2.*.rpm

test-docker: current-deb ## build both container images, and run the examples under Docker (BASE_IMAGE=postgres:17; T=short, or a case)
	tests/docker/run $(if $(BASE_IMAGE),--base $(BASE_IMAGE)) $(T)

test-chart: current-deb ## build the container image, and test the Helm chart with real pods (root, Kubernetes' programs); T=CASE
	tests/docker/run archives
	tests/kube/run $(T)
