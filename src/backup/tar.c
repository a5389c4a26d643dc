/*
 * backup/tar.c: see tar.h.
 */
#include "backup/tar.h"

typedef struct TarHeader {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
    char type;
    char link[100], magic[6], version[2], user[32], group[32], major[8], minor[8], prefix[155], padding[12];
} TarHeader;
STATIC_ASSERT(sizeof(TarHeader) == TAR_BLOCK_BYTES, "tar format");

enum { TYPE_FILE = '0', TYPE_FOLDER = '5', BASE_256 = 0x80 };

static void write_number(char *field, size_t bytes, uint64_t value)
{
    if (value >> (3 * (bytes - 1)) != 0) {
        ASSERT(bytes > sizeof value);
        field[0] = (char)BASE_256;
        store_be64(field + bytes - sizeof value, value);
        return;
    }
    field[bytes - 1] = ' ';
    for (size_t i = bytes - 1; i-- > 0; value >>= 3) {
        field[i] = (char)('0' + (value & 7));
    }
}

static uint64_t read_number(const char *field, size_t bytes)
{
    uint64_t value = 0;
    if ((uint8_t)field[0] == BASE_256) {
        return load_be64(field + bytes - sizeof value);
    }
    for (size_t i = 0; i < bytes && field[i] >= '0' && field[i] <= '7'; i++) {
        value = value << 3 | (uint64_t)(field[i] - '0');
    }
    return value;
}

/* The field of the checksum counts as blanks. */
static uint64_t checksum_of_header(TarHeader header)
{
    uint64_t sum = 0;
    memset(header.checksum, ' ', sizeof header.checksum);
    for (size_t i = 0; i < sizeof header; i++) {
        sum += ((const uint8_t *)&header)[i];
    }
    return sum;
}

void tar_write_header(const TarEntry *entry, int64_t time_us, char out_block[TAR_BLOCK_BYTES])
{
    TarHeader h = {.type = entry->is_folder ? TYPE_FOLDER : TYPE_FILE, .magic = "ustar", .version = {'0', '0'}};
    const size_t len = strlen(entry->path);
    memcpy(h.name, entry->path, len);
    h.name[len] = entry->is_folder ? '/' : '\0';
    write_number(h.mode, sizeof h.mode, entry->is_folder ? 0700 : 0600);
    write_number(h.uid, sizeof h.uid, 0);
    write_number(h.gid, sizeof h.gid, 0);
    write_number(h.size, sizeof h.size, entry->bytes);
    write_number(h.mtime, sizeof h.mtime, (uint64_t)time_us / 1000000);
    write_number(h.checksum, sizeof h.checksum, checksum_of_header(h));
    memcpy(out_block, &h, sizeof h);
}

Status tar_read_header(const char block[TAR_BLOCK_BYTES], Error *err, TarEntry *out_entry)
{
    TarHeader h;
    if (block[0] == '\0' && memcmp(block, block + 1, TAR_BLOCK_BYTES - 1) == 0) {
        return ST_END;
    }
    memcpy(&h, block, sizeof h);
    TarEntry entry = {.bytes = read_number(h.size, sizeof h.size), .is_folder = h.type == TYPE_FOLDER};
    Str path = {h.name, strnlen(h.name, sizeof h.name)};
    path.len -= entry.is_folder && path.len > 0 && path.p[path.len - 1] == '/';
    if (read_number(h.checksum, sizeof h.checksum) != checksum_of_header(h) || entry.bytes > INT64_MAX / 2) {
        return err_set(err, ST_CORRUPTED, "a header in the backup's archive is damaged");
    }
    if ((entry.is_folder ? entry.bytes != 0 : h.type != TYPE_FILE) || !backup_path_is_safe(path)) {
        return err_set(err, ST_CORRUPTED, "the backup's archive has an entry that is no file of a data directory");
    }
    memcpy(entry.path, path.p, path.len);
    *out_entry = entry;
    return ST_OK;
}
