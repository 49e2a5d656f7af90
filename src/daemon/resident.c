/* resident.c - see resident.h. */
#include "daemon/resident.h"

#include <link.h>
#include <string.h>
#include <sys/mman.h>

/* Locks the read-only segments of the program itself, and of each library whose path contains the given text. */
static int resident_lock_object(struct dl_phdr_info *object, size_t size, void *wanted)
{
    const char *name = object->dlpi_name;

    (void)size;
    if (name[0] && !strstr(name, *(const char **)wanted))
        return 0;
    for (const ElfW(Phdr) *segment = object->dlpi_phdr; segment < object->dlpi_phdr + object->dlpi_phnum; segment++) {
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers. */
        const void *start = (const void *)(object->dlpi_addr + segment->p_vaddr);
        if (segment->p_type == PT_LOAD && !(segment->p_flags & PF_W))
            (void)mlock2(start, segment->p_memsz, name[0] ? MLOCK_ONFAULT : 0);
    }
    return 0;
}

/* Without CAP_IPC_LOCK the limit may not suffice for all libraries, so those that a renewal needs come first. */
void resident_lock_code(void)
{
    const char *libraries[] = { "/libc.", "/libuv.", "/libssl.", "/libcrypto.", "/" };

    for (size_t i = 0; i < sizeof libraries / sizeof libraries[0]; i++)
        (void)dl_iterate_phdr(resident_lock_object, &libraries[i]);
}
