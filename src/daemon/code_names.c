/* code_names.c - see code_names.h. elf(5) describes the file. */
#include "daemon/code_names.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"

#define NOTE_NAME_BYTES 4 /* "GNU" */

static struct {
    const char *bytes;
    size_t size;
} program;

/* Returns a part of the program's file, or NULL. /proc has the running program even after an upgrade has replaced it.
 */
static const void *code_names_read(size_t offset, size_t size)
{
    if (!program.bytes) {
        AUTO_FD fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
        off_t end = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
        const char *bytes = end > 0 ? mmap(NULL, (size_t)end, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
        if (bytes == MAP_FAILED)
            return NULL;
        program.size = (size_t)end;
        program.bytes = bytes;
    }
    return offset <= program.size && size <= program.size - offset ? program.bytes + offset : NULL;
}

/* NULL: there is no section with this number. */
static const ElfW(Shdr) * code_names_section(size_t index)
{
    const ElfW(Ehdr) *file = code_names_read(0, sizeof *file);

    if (!file || index >= file->e_shnum)
        return NULL;
    return code_names_read(file->e_shoff + index * sizeof(ElfW(Shdr)), sizeof(ElfW(Shdr)));
}

static void code_names_search(const ElfW(Shdr) * table, uintptr_t offset, struct label *ret)
{
    const ElfW(Shdr) *strings = code_names_section(table->sh_link);
    const ElfW(Sym) *rows = code_names_read(table->sh_offset, table->sh_size);
    const char *names = strings ? code_names_read(strings->sh_offset, strings->sh_size) : NULL;

    for (size_t i = 0; rows && names && i < table->sh_size / sizeof *rows; i++)
        if (ELF64_ST_TYPE(rows[i].st_info) == STT_FUNC && offset - rows[i].st_value < rows[i].st_size &&
            rows[i].st_name < strings->sh_size)
            *ret = label_of("%.100s+0x%jx", names + rows[i].st_name, (uintmax_t)(offset - rows[i].st_value));
}

struct code_name code_names_find(const void *address)
{
    struct code_name name = { { CODE_NAME_UNKNOWN }, { CODE_NAME_UNKNOWN } };
    struct link_map *object = NULL;
    const ElfW(Shdr) * section;
    Dl_info found;

    if (!dladdr1(address, &found, (void **)&object, RTLD_DL_LINKMAP) || !object)
        return name;
    const uintptr_t offset = (uintptr_t)address - object->l_addr;
    const bool own = !object->l_name[0];
    const char *slash = strrchr(object->l_name, '/');
    const char *library = slash ? slash + 1 : object->l_name;
    name.place = label_of("%.100s+0x%jx", own ? "raftmgrd" : library, (uintmax_t)offset);
    if (found.dli_sname)
        name.function =
            label_of("%.100s+0x%jx", found.dli_sname, (uintmax_t)((uintptr_t)address - (uintptr_t)found.dli_saddr));
    for (size_t i = 0; own && (section = code_names_section(i)) != NULL; i++)
        if (section->sh_type == SHT_SYMTAB)
            code_names_search(section, offset, &name.function);
    return name;
}

struct label code_names_build_id(void)
{
    const ElfW(Shdr) * section;
    struct label id = { "" };

    for (size_t i = 0; !id.text[0] && (section = code_names_section(i)) != NULL; i++) {
        const ElfW(Nhdr) *note = code_names_read(section->sh_offset, sizeof *note);
        if (section->sh_type != SHT_NOTE || !note || note->n_type != NT_GNU_BUILD_ID ||
            note->n_namesz != NOTE_NAME_BYTES)
            continue;
        const uint8_t *bytes = code_names_read(section->sh_offset + sizeof *note + NOTE_NAME_BYTES, note->n_descsz);
        for (size_t at = 0; bytes && at < note->n_descsz; at++)
            text_add(id.text, sizeof id.text, "", "%02x", bytes[at]);
    }
    return id.text[0] ? id : label_of(CODE_NAME_UNKNOWN);
}
