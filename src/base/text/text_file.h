/*
 * base/text/text_file.h: files that people write, as their editors save them: with a byte order mark, or in UTF-16.
 *
 * Every reader of a script, a configuration file or a password file passes the bytes through here.
 */
#ifndef RDB_BASE_TEXT_FILE_H
#define RDB_BASE_TEXT_FILE_H

#include "base/status.h"
#include "base/str.h"

typedef enum TextForm {
    TEXT_UNMARKED, /* UTF-8 or another encoding that extends ASCII */
    TEXT_UTF8_MARKED,
    TEXT_UTF16_LE,
    TEXT_UTF16_BE,
    TEXT_UTF32,
} TextForm;

/*
 * Tells the form of a file from its first four bytes, or fewer if it has no more. UTF-16 without a mark is recognized
 * if it begins with two characters below U+0100. *out_mark_bytes is the length of the byte order mark.
 */
TextForm text_form_of(Str head, size_t *out_mark_bytes);

/*
 * Returns whether the bytes, which begin at the start of a line, end with a line feed. In UTF-16 the byte 0x0a need not
 * be one.
 */
bool text_form_ends_line(TextForm form, Str bytes);

/*
 * Appends whole characters of a file, without its mark, as UTF-8; unmarked text is copied. Fails with 22021 for
 * malformed UTF-16 and with 0A000 for UTF-32. `name` is the file's name for the message.
 */
STATUS text_form_decode(TextForm form, Str bytes, const char *name, StrBuf *out, Error *err);

/* Turns the whole content of a file into text without a mark. Also fails, with 22021, if it contains a zero byte. */
STATUS text_file_decode(StrBuf *io_content, const char *name, Error *err);

#endif
