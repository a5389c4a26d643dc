/*
 * import/input_int.h: a file as a stream of bytes (bytes.c) and as a stream of UTF-8 text (text.c), and the
 * encoding between them (charset.c, legacy.c).
 */
#ifndef RDB_IMPORT_INPUT_INT_H
#define RDB_IMPORT_INPUT_INT_H

#include "base/text/text_file.h"
#include "import/import.h"
#include "types/text/encoding.h"

/* ---- show.c ---- */

enum { SHOWN_BYTES = 48 };

/* A text of the file for a message: in double quotes, shortened, with control characters escaped. */
typedef struct Shown {
    char text[4 * SHOWN_BYTES + 8];
} Shown;
/* Returns `text` formatted for a message: quoted, shortened, and with control characters escaped. */
Shown import_show(Str text);

/* Returns the plural suffix for a count: "" for 1, and otherwise "s". */
static inline const char *plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

/* ---- container/content.c ---- */

typedef enum Packing { PACKED_NOT, PACKED_GZIP, PACKED_ZSTD, PACKED_ZIP, PACKED_SHEET } Packing;
typedef struct ZipArchive ZipArchive;
typedef struct Workbook Workbook;

/* What is read of a file: all of it, a member of an archive, or a sheet. */
typedef struct Content {
    const ImportSource *source;
    Packing packing;
    const char *name;  /* of the file, the member or the sheet */
    uint64_t limit_mb; /* of what it unpacks to; 0 = none */
    ZipArchive *archive;
    uint64_t member;
    Workbook *workbook;
} Content;

/*
 * Detects how the file is compressed or archived, sets the limit on its unpacked size, and chooses the member or sheet.
 * The caller must call content_done even if this fails.
 */
STATUS content_open(Content *c, Ctx *cx, const ImportSource *source, const ImportOptions *o);
/* Frees the content's archive and workbook. */
void content_done(Content *c);
/* Fails with 54000 if `bytes` exceeds the limit on the unpacked size. */
STATUS content_check_size(const Content *c, uint64_t bytes, Error *err);
/* Fails with an error saying that the file, of the named format, is truncated. */
STATUS content_fail_truncated(Error *err, const char *format);

enum { CHOICES_SHOWN = 10 };

/* The members or sheets that an option could name. */
typedef struct Choices {
    const char *whole, *part, *option; /* for messages */
    const char *wanted;                /* the option's value, which names none of them; NULL if it is not given */
    uint64_t n;
    char list[(CHOICES_SHOWN + 1) * sizeof(Shown)];
} Choices;

/* Counts a candidate, and adds its name to the list if it is among the first CHOICES_SHOWN. */
void choices_add(Choices *c, const char *name);
/* Succeeds if there is exactly one candidate and the option was not given. Otherwise fails and lists the candidates. */
STATUS choices_check(const Choices *c, Error *err);

/* ---- bytes.c ---- */

typedef struct ByteReader ByteReader;

/* Creates a reader for the decompressed bytes of the content. */
STATUS bytes_open(Ctx *cx, const Content *content, ByteReader **out_reader);
/* Frees a reader, which may be NULL. */
void bytes_free(ByteReader *r);
/*
 * Returns the next decompressed block, valid until the next call, or an empty one at the end. Fails with 54000 beyond
 * the limit on the unpacked size.
 */
STATUS bytes_next(ByteReader *r, Str *out_block);
/* Returns a hash of the bytes that have been read so far. */
uint64_t bytes_hash(const ByteReader *r);

/* ---- charset.c ---- */

typedef struct Charset {
    TextForm form;
    Encoding encoding; /* if the form is TEXT_UNMARKED; otherwise ENC_UTF8 */
    size_t mark_bytes; /* of the byte order mark */
    bool assumed;      /* UTF-8 for want of other evidence; charset_detect decides if that proves wrong */
    uint64_t line;     /* after charset_detect: a line with characters beyond ASCII, and how they read */
    Shown example;
} Charset;

/* Decides by the option, a byte order mark or the zero bytes of UTF-16. Refuses well-known binary formats by name. */
STATUS charset_begin(Ctx *cx, const Content *content, const char *option, Charset *out_charset);
/* Finds the encoding of a file that is not UTF-8, from all its lines with bytes beyond ASCII and `more_lines`. */
STATUS charset_detect(Ctx *cx, const Content *content, Str more_lines, Charset *out_charset);
/* Appends the lines of a file that are not UTF-8. ST_END: there are enough. */
STATUS charset_gather(Ctx *cx, const Content *content, StrBuf *io_lines);

/* Returns the name of the encoding, such as "UTF-8" or "UTF-16LE". */
const char *charset_name(const Charset *c);

/* ---- legacy.c ---- */

/*
 * Chooses the encoding in which `sample`, lines that are not UTF-8, reads as a language. If it reads well in none or in
 * several, fails with 22021 and shows how the sample's first line, number `line` of the file, would read.
 */
STATUS legacy_choose(Ctx *cx, Str sample, uint64_t line, Encoding *out_encoding, Shown *out_example);

/* ---- text.c ---- */

/* A window on the text. Readers of records look at text_window and move on with text_take. */
typedef struct TextReader {
    Ctx *cx;
    const Charset *charset;
    ByteReader *bytes;
    Converter converter;
    PartialChar partial; /* a character that the end of a block has cut */
    StrBuf buffer;
    size_t at, end;    /* the window: valid UTF-8 without zero bytes */
    size_t mark_bytes; /* still to be dropped */
    uint64_t line;     /* the number of the line at `at` */
    bool last;         /* the window reaches the end of the file */
    bool malformed;    /* the bytes behind the window are not text in this encoding */
} TextReader;

/*
 * Starts to read the content as UTF-8 text, converted from `charset`. The caller must call text_done even if this
 * fails.
 */
STATUS text_open(TextReader *r, Ctx *cx, const Content *content, const Charset *charset);
/* Frees the reader's resources. It accepts a zeroed reader. */
void text_done(TextReader *r);
/*
 * Widens the window, at least to twice its size where the file allows, and may move it in memory. Fails with 22021 if
 * the next bytes are not of the encoding, and with 54000 if the window has reached IMPORT_RECORD_BYTES_MAX.
 */
STATUS text_more(TextReader *r);
/* Consumes the next line and returns it without its end (LF, CRLF or CR). Returns ST_END after the last. */
STATUS text_line(TextReader *r, Str *out_line);
/* Returns the number of line ends (LF, CRLF or CR) in `text`. */
uint64_t text_count_lines(Str text);

/* Returns the text that has been read but not yet consumed. */
static inline Str text_window(const TextReader *r)
{
    return (Str){r->buffer.p + r->at, r->end - r->at};
}

/* Consumes `bytes` bytes of the window, which contain `lines` line ends. */
static inline void text_take(TextReader *r, size_t bytes, uint64_t lines)
{
    r->at += bytes;
    r->line += lines;
}

#endif
