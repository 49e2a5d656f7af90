# The fence, by PGXS. tools/fence.mk runs this file in a directory of its own for each major version of PostgreSQL.
MODULE_big = fence
OBJS = admission.o archiver.o background.o blame.o buffers.o commit.o confirm.o copies.o crash.o errors.o lease.o \
	logins.o module.o output.o port.o retransmit.o sequence.o slots.o standby.o streak.o subscriber.o waiting_logins.o
# PGXS sets this by itself only if PostgreSQL was built outside its source tree.
VPATH := $(dir $(firstword $(MAKEFILE_LIST)))
PG_CPPFLAGS = -I$(srcdir)/..
PG_CONFIG ?= pg_config
# Nothing here is worth inlining by the JIT compiler, and bitcode needs LLVM.
override with_llvm = no
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

$(OBJS): $(wildcard $(srcdir)/*.h) $(srcdir)/../guard/page_layout.h $(srcdir)/../guard/fds.h
