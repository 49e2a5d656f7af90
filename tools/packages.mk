# The rpm, and the tests of it and of the container image.

.PHONY: rpm test-hosts-rpm test-image

rpm: ## build an rpm in build/, for Rocky Linux 9 with PGDG (PG_MAJOR=17); installs what that needs
	@tools/rpm.sh $(VERSION) $(RPM_RELEASE)

test-hosts-rpm: ## install, upgrade and erase the rpm on new hosts with PGDG's layout, which HOSTS=PROGRAM lends
	@tools/rpm.sh $(VERSION) 1 2
	HOSTS="$(HOSTS)" tests/packages/rpm build/raftmgr-$(VERSION)-1.*.rpm build/raftmgr-$(VERSION)-2.*.rpm

test-image: ## build the container image, and run it with podman in a QEMU guest (root); T=boot repeats only the run
	tests/image/run $(T)
