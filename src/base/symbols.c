/* symbols.c - see symbols.h. The file is read and not mapped, because an installer may truncate it meanwhile. */
#include "base/symbols.h"

#include <elf.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"

#define SECTION_BYTES_MAX (16U << 20)
#if UINTPTR_MAX > UINT32_MAX
#define NATIVE(type) Elf64_##type
#else
#define NATIVE(type) Elf32_##type
#endif

static bool symbols_read_header(int fd, const NATIVE(Ehdr) * file, size_t index, NATIVE(Shdr) * ret)
{
    return index < file->e_shnum &&
           pread(fd, ret, sizeof *ret, (off_t)(file->e_shoff + index * sizeof *ret)) == (ssize_t)sizeof *ret;
}

static bool symbols_find_sections(int fd, NATIVE(Shdr) * ret_table, NATIVE(Shdr) * ret_strings)
{
    NATIVE(Ehdr) file;

    if (pread(fd, &file, sizeof file, 0) != (ssize_t)sizeof file || memcmp(file.e_ident, ELFMAG, SELFMAG) != 0 ||
        file.e_shentsize != sizeof *ret_table)
        return false;
    for (size_t i = 0; symbols_read_header(fd, &file, i, ret_table); i++)
        if (ret_table->sh_type == SHT_DYNSYM)
            return symbols_read_header(fd, &file, ret_table->sh_link, ret_strings);
    return false;
}

/* Returns the content with a zero after it, or NULL. The caller frees it. */
static void *symbols_read_section(int fd, const NATIVE(Shdr) * section)
{
    void *bytes = section->sh_size <= SECTION_BYTES_MAX ? calloc(1, section->sh_size + 1) : NULL;

    if (bytes && pread(fd, bytes, section->sh_size, (off_t)section->sh_offset) == (ssize_t)section->sh_size)
        return bytes;
    free(bytes);
    return NULL;
}

static int symbols_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

struct symbols symbols_read(const char *path, enum symbols_kind kind)
{
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct symbols symbols = { 0 };
    NATIVE(Shdr) table;
    NATIVE(Shdr) strings;

    if (fd < 0 || !symbols_find_sections(fd, &table, &strings))
        return symbols;
    NATIVE(Sym) *rows = symbols_read_section(fd, &table);
    size_t count = table.sh_size / sizeof *rows;
    symbols.strings = symbols_read_section(fd, &strings);
    symbols.names = rows && symbols.strings ? calloc(count + 1, sizeof *symbols.names) : NULL;
    for (size_t i = 0; symbols.names && i < count; i++) {
        bool defined = rows[i].st_shndx != SHN_UNDEF;
        bool needed = !defined && ELF64_ST_BIND(rows[i].st_info) == STB_GLOBAL;
        if (rows[i].st_name < strings.sh_size && (kind == SYMBOLS_DEFINED ? defined : needed))
            symbols.names[symbols.count++] = symbols.strings + rows[i].st_name;
    }
    free(rows);
    if (symbols.count > 0)
        qsort(symbols.names, symbols.count, sizeof *symbols.names, symbols_compare);
    return symbols;
}

bool symbols_contain(const struct symbols *symbols, const char *name)
{
    return symbols->count > 0 && bsearch(&name, symbols->names, symbols->count, sizeof name, symbols_compare);
}

void symbols_release(struct symbols *symbols)
{
    free(symbols->names);
    free(symbols->strings);
}
