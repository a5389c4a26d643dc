/*
 * tests/fuzz/backup_fuzz_archive.c: any bytes as a manifest and as a tar header, each with its checksum made right.
 *
 * No path that is accepted leads out of the directory, and a manifest that is written again reads the same.
 */
#include <stdio.h>
#include <stdlib.h>

#include "backup/tar.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

static void check_path(const char *path)
{
    check(path[0] != '\0' && path[0] != '/' && strncmp(path, "../", 3) != 0 && strstr(path, "/../") == NULL,
          "a path leads out of the directory");
}

static void try_header(Str input)
{
    enum { CHECKSUM_AT = 148, CHECKSUM_BYTES = 8 };
    char block[TAR_BLOCK_BYTES] = {0};
    TarEntry entry = {.bytes = 0};
    unsigned sum = 0;
    memcpy(block, input.p, input.len < sizeof block ? input.len : sizeof block);
    memset(block + CHECKSUM_AT, ' ', CHECKSUM_BYTES);
    for (size_t i = 0; i < sizeof block; i++) {
        sum += (uint8_t)block[i];
    }
    (void)snprintf(block + CHECKSUM_AT, CHECKSUM_BYTES, "%06o", sum & 0777777);
    if (tar_read_header(block, NULL, &entry) == ST_OK) {
        check_path(entry.path);
    }
}

static void check_round_trip(const Manifest *m, Budget *budget)
{
    Manifest again;
    StrBuf text;
    manifest_init(&again, budget);
    strbuf_init(&text, budget);
    check(manifest_write(m, 0, false, &text, NULL) == ST_OK && manifest_parse(strbuf_str(&text), NULL, &again) == ST_OK,
          "a manifest that was written cannot be read");
    for (size_t i = 0; i < m->files.n; i++) {
        const ManifestFile *found = manifest_find(&again, m->files.v[i].path);
        check_path(m->files.v[i].path);
        check(found != NULL && manifest_compare(&m->files.v[i], found, NULL) == ST_OK, "a file has changed");
    }
    strbuf_done(&text);
    manifest_done(&again);
}

static void try_manifest(const char *before, Str input, const char *after, Budget *budget)
{
    char checksum[CHECKSUM_TEXT_BYTES] = "";
    Manifest m;
    StrBuf text;
    manifest_init(&m, budget);
    strbuf_init(&text, budget);
    strbuf_printf(&text, "{\"PostgreSQL-Backup-Manifest-Version\": 1, %s", before);
    strbuf_append(&text, input.p, input.len);
    strbuf_printf(&text, "%s,\n", after);
    check(checksum_of(CHECKSUM_SHA256, strbuf_str(&text), NULL, checksum) == ST_OK, "no checksum");
    strbuf_printf(&text, "\"Manifest-Checksum\": \"%s\"}\n", checksum);
    if (manifest_parse(strbuf_str(&text), NULL, &m) == ST_OK) {
        check_round_trip(&m, budget);
    }
    strbuf_done(&text);
    manifest_done(&m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str input = {(const char *)data, size};
    Budget budget;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    try_header(input);
    try_manifest("", input, "", &budget);
    try_manifest("\"Files\": [{\"Size\": 1, \"Path\": \"", input, "\"}]", &budget);
    try_manifest("\"Files\": [{\"Size\": 1, \"Encoded-Path\": \"", input, "\"}]", &budget);
    try_manifest("\"Files\": [{\"Size\": 1, \"Path\": \"a\", \"Checksum-Algorithm\": \"CRC32C\", \"Checksum\": \"",
                 input, "\"}]", &budget);
    try_manifest("\"WAL-Ranges\": [{\"Start-LSN\": \"", input, "\"}]", &budget);
    budget_done(&budget);
    return 0;
}
