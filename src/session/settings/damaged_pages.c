/*
 * session/settings/damaged_pages.c: the setting zero_damaged_pages.
 *
 * Unlike in PostgreSQL the page is not changed: it is skipped by this session's scans, and stays an error for others.
 */
#include "session/core.h"

bool skips_damaged_page(void *arg, Ctx *cx)
{
    Session *s = arg;
    if (!setting_on(s->settings, SETTING_zero_damaged_pages)) {
        return false;
    }
    session_notice(s, "WARNING", ST_CORRUPTED, NULL, "%s; its rows are skipped", cx->err->message);
    err_clear(cx->err);
    return true;
}
