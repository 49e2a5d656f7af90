# The rpm, and the tests of the packages and of the container image.

.PHONY: current-deb rpm test-hosts-rpm test-image

deb rpm test-hosts-rpm: $(if $(REUSE),all)

# In `make -j2 pg18 deb`, the package waits for the headers.
deb: $(filter pg1%,$(MAKECMDGOALS))

# The tests on hosts share one package, until something that is in it changes.
BUILT_DEB = $(firstword $(wildcard build/raftmgr_$(VERSION)_*.deb))
DEB_SOURCES = Makefile src docs packaging tools $(wildcard *.md build/deps/postgresql-* build/deps/headers-*)
current-deb:
	+@[ -n "$(BUILT_DEB)" ] && [ -z "$$(find $(DEB_SOURCES) -newer $(BUILT_DEB) -print -quit)" ] || $(MAKE) deb

rpm: ## build an rpm in build/, for Rocky Linux 9 with PGDG (PG_MAJOR=17); installs what that needs
	@tools/rpm.sh $(VERSION) $(RPM_RELEASE)

test-hosts-rpm: ## install, upgrade and erase the rpm on new hosts with PGDG's layout, which HOSTS=PROGRAM lends
	@tools/rpm.sh $(VERSION) 1 2
	HOSTS="$(HOSTS)" tests/packages/rpm build/raftmgr-$(VERSION)-1.*.rpm build/raftmgr-$(VERSION)-2.*.rpm

test-image: ## build the container image, and run it with podman in a QEMU guest (root); T=boot repeats only the run
	tests/image/run $(T)
