/*
 * import/container/content.c: how a file is packed, by its first bytes, and which of its members or sheets is read.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/minmax.h"
#include "base/try.h"
#include "import/container/workbook.h"

enum { UNPACKED_RATIO = 200, UNPACKED_MB_LEAST = 256, MB = 1024 * 1024 };

Status content_fail_truncated(Error *err, const char *format)
{
    (void)err_set(err, ST_DATA_EXCEPTION, "the %s file is truncated", format);
    err_hint(err, "Copy or download it again.");
    return ST_DATA_EXCEPTION;
}

Status content_check_size(const Content *c, uint64_t bytes, Error *err)
{
    if (c->limit_mb == 0 || bytes <= c->limit_mb * MB) {
        return ST_OK;
    }
    (void)err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "the file unpacks to more than the limit of %" PRIu64 " MB",
                  c->limit_mb);
    err_hint(err, "--unpack-limit MB sets another limit, and 0 none.");
    return ST_PROGRAM_LIMIT_EXCEEDED;
}

void choices_add(Choices *c, const char *name)
{
    const size_t len = strlen(c->list);
    if (c->n <= CHOICES_SHOWN) {
        (void)snprintf(c->list + len, sizeof c->list - len, "%s%s", c->n > 0 ? ", " : "",
                       c->n < CHOICES_SHOWN ? import_show(str_from(name)).text : "and more");
    }
    c->n++;
}

Status choices_check(const Choices *c, Error *err)
{
    if (c->n == 0) {
        return err_set(err, ST_BAD_COPY_FILE_FORMAT, "the %s has no %s with data", c->whole, c->part);
    }
    if (c->wanted != NULL) {
        (void)err_set(err, ST_INVALID_PARAMETER_VALUE, "the %s has no %s %s", c->whole, c->part,
                      import_show(str_from(c->wanted)).text);
    } else if (c->n > 1) {
        (void)err_set(err, ST_INVALID_PARAMETER_VALUE, "the %s has %" PRIu64 " %ss", c->whole, c->n, c->part);
    } else {
        return ST_OK;
    }
    err_hint(err, "Choose one with %s: %s.", c->option, c->list);
    return ST_INVALID_PARAMETER_VALUE;
}

static Packing packing_of(const char head[4])
{
    const bool is_skippable_frame = (head[0] & 0xf0) == 0x50 && memcmp(head + 1, "\x2a\x4d\x18", 3) == 0;
    if (memcmp(head, "\x28\xb5\x2f\xfd", 4) == 0 || is_skippable_frame) {
        return PACKED_ZSTD;
    }
    if (memcmp(head, "PK\x03\x04", 4) == 0 || memcmp(head, "PK\x05\x06", 4) == 0) {
        return PACKED_ZIP;
    }
    return memcmp(head, "\x1f\x8b", 2) == 0 ? PACKED_GZIP : PACKED_NOT;
}

static Status open_archive(Content *c, Ctx *cx, const ImportOptions *o)
{
    uint64_t unused;
    TRY(zipfile_open(cx, c, &c->archive));
    const bool is_open_document = zipfile_find(c->archive, "META-INF/manifest.xml", &unused);
    if (is_open_document || zipfile_find(c->archive, "xl/workbook.bin", &unused)) {
        (void)err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "the file is %s, which is not supported",
                      is_open_document ? "in the OpenDocument format (.ods)" : "a binary workbook (.xlsb)");
        err_hint(cx->err, "Save it as .xlsx or CSV.");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    if (!zipfile_find(c->archive, "[Content_Types].xml", &unused) &&
        !zipfile_find(c->archive, WORKBOOK_PART, &unused)) {
        return zipfile_choose(c->archive, o->member, &c->member, &c->name);
    }
    c->packing = PACKED_SHEET;
    TRY(workbook_open(cx, c->archive, o->sheet, &c->workbook));
    c->workbook->hides_marks = o->ignores_layout;
    c->name = c->workbook->chosen->name;
    return ST_OK;
}

Status content_open(Content *c, Ctx *cx, const ImportSource *source, const ImportOptions *o)
{
    char head[4] = {0};
    *c = (Content){.source = source, .name = source->name, .limit_mb = o->unpack_limit_mb};
    if (source->bytes > 0) {
        TRY(source->read(source->arg, 0, head, MIN(source->bytes, sizeof head), cx->err));
    }
    c->packing = packing_of(head);
    if (!o->has_unpack_limit && c->packing != PACKED_NOT && c->packing != PACKED_GZIP) {
        const uint64_t by_ratio = source->bytes / (MB / UNPACKED_RATIO);
        c->limit_mb = MAX(by_ratio, UNPACKED_MB_LEAST);
    }
    TRY(c->packing == PACKED_ZIP ? open_archive(c, cx, o) : ST_OK);
    if (o->sheet != NULL && c->packing != PACKED_SHEET) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "--sheet needs a workbook (.xlsx)");
    }
    if (o->member != NULL && c->packing != PACKED_ZIP) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "--member needs a ZIP archive");
    }
    return ST_OK;
}

void content_done(Content *c)
{
    workbook_free(c->workbook);
    zipfile_free(c->archive);
    *c = (Content){0};
}
