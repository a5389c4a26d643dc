/*
 * audit/reader.c: the lines of the log's files, through a buffer of fixed size.
 */
#include "audit/audit_int.h"

#include "base/minmax.h"

enum { BUFFER_BYTES = 2 * AUDIT_LINE_BYTES };

struct AuditReader {
    Vfs *vfs;
    AuditFiles files;
    size_t current; /* in `files` */
    char path[AUDIT_PATH_BYTES];
    uint64_t lines;  /* of the current file so far */
    uint64_t offset; /* in the current file, of buffer[begin] */
    bool exhausted;  /* the buffer has the end of the file */
    size_t begin, end;
    char buffer[BUFFER_BYTES];
    char texts[AUDIT_LINE_BYTES];
};

static void go_to_file(AuditReader *r, size_t index)
{
    r->current = index;
    r->lines = r->offset = r->begin = r->end = 0;
    r->exhausted = false;
    if (index < r->files.n) {
        audit_file_path(r->files.first_seqs[index], r->path);
    }
}

Status audit_reader_over(Vfs *vfs, AuditFiles files, Arena *arena, Error *err, AuditReader **out_reader)
{
    AuditReader *r = arena_alloc(arena, sizeof *r);
    if (r == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    r->vfs = vfs;
    r->files = files;
    go_to_file(r, 0);
    *out_reader = r;
    return ST_OK;
}

Status audit_reader_new(Vfs *vfs, Arena *arena, Error *err, AuditReader **out_reader)
{
    AuditFiles files;
    TRY(audit_files_list(vfs, arena, err, &files));
    return audit_reader_over(vfs, files, arena, err, out_reader);
}

void audit_reader_seek(AuditReader *r, uint64_t seq)
{
    size_t low = 0, high = r->files.n;
    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        *(r->files.first_seqs[middle] <= seq ? &low : &high) = middle;
    }
    go_to_file(r, low);
}

/* Reads from the beginning of the current line again, as the writer takes back what a failed write has left. */
static Status read_from(AuditReader *r, File *file, Error *err)
{
    uint64_t size;
    TRY(file_size(file, err, &size));
    const uint64_t left = size > r->offset ? size - r->offset : 0;
    const size_t len = left < BUFFER_BYTES ? (size_t)left : BUFFER_BYTES;
    TRY(len > 0 ? file_read(file, r->buffer, len, r->offset, err) : ST_OK);
    r->begin = 0;
    r->end = len;
    r->exhausted = len == left;
    return ST_OK;
}

static Status refill(AuditReader *r, Error *err)
{
    File *file;
    Status st = vfs_open(r->vfs, r->path, FILE_READONLY, err, &file);
    if (st == ST_OK) {
        st = read_from(r, file, err);
        file_close(file);
    }
    if (st != ST_FILE_NOT_FOUND && st != ST_END) {
        return st;
    }
    err_clear(err); /* it has been removed or cut meanwhile */
    r->exhausted = true;
    return ST_OK;
}

Status audit_reader_next(AuditReader *r, Error *err, AuditLine *out_line)
{
    while (r->current < r->files.n) {
        const char *text = r->buffer + r->begin;
        const size_t buffered = r->end - r->begin, most = MIN(buffered, AUDIT_LINE_BYTES);
        const char *newline = memchr(text, '\n', most);
        if (newline == NULL && most < AUDIT_LINE_BYTES && !r->exhausted) {
            TRY(refill(r, err));
        } else if (buffered == 0) {
            go_to_file(r, r->current + 1);
        } else {
            const size_t len = newline != NULL ? (size_t)(newline - text) : most;
            *out_line = (AuditLine){.text = {text, len},
                                    .complete = newline != NULL,
                                    .path = r->path,
                                    .file_seq = r->files.first_seqs[r->current],
                                    .number = r->lines + 1,
                                    .offset = r->offset};
            r->lines += out_line->complete;
            r->begin += len + out_line->complete;
            r->offset += len + out_line->complete;
            return ST_OK;
        }
    }
    return ST_END;
}

Status audit_reader_newest(AuditReader *r, Error *err, uint64_t *out_seq)
{
    uint64_t seq = r->files.n > 0 ? r->files.first_seqs[r->files.n - 1] - 1 : 0;
    AuditLine line;
    Status st;
    audit_reader_seek(r, UINT64_MAX);
    while ((st = audit_reader_next(r, err, &line)) == ST_OK) {
        seq += line.complete;
    }
    TRY(st == ST_END ? ST_OK : st);
    *out_seq = seq;
    return ST_OK;
}

bool audit_reader_parse(AuditReader *r, const AuditLine *line, AuditRecord *out_record)
{
    ASSERT(line->text.len <= sizeof r->texts);
    return line->complete && audit_record_parse(line->text, r->texts, out_record);
}
