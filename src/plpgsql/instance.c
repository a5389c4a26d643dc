/*
 * plpgsql/instance.c: the life of an instance, and the frame of a call.
 */
#include <stdio.h>

#include "plpgsql/run.h"

enum { INSTANCE_ARENA_BYTES = 2048, KEPT_CELL_BYTES = 4096, KEPT_ARENA_BYTES = 1 << 20, CONTEXT_LINE_BYTES = 512 };

Status pl_instance_new(Session *s, const PlProgram *program, PlRun **out_run)
{
    PlRun *run = mem_alloc(&s->budget, sizeof *run);
    if (run == NULL) {
        return ctx_nomem(&s->cx, sizeof *run);
    }
    *run = (PlRun){.s = s, .program = program, .epoch = 1};
    arena_init(&run->arena, &s->budget, INSTANCE_ARENA_BYTES);
    u64map_init(&run->conversions, &s->budget);
    u64map_init(&run->shapes, &s->budget);
    u64map_init(&run->composites, &s->budget);
    pl_layouts_init(&run->layouts, &s->budget);
    run->variables = ARENA_ARRAY(&run->arena, PlVariable, program->n_variables);
    run->sites = ARENA_ARRAY(&run->arena, PlSite *, program->n_expressions + 1u);
    if (run->variables == NULL || run->sites == NULL) {
        pl_instance_free(run);
        return ctx_nomem(&s->cx, program->n_variables * sizeof(PlVariable));
    }
    *out_run = run;
    return ST_OK;
}

void pl_instance_free(PlRun *run)
{
    for (PlSite *site = run->newest_site; site != NULL; site = site->older) {
        pl_site_done(site);
    }
    for (uint32_t i = 0; run->variables != NULL && i < run->program->n_variables; i++) {
        pl_variable_done(run, &run->variables[i]);
    }
    u64map_done(&run->conversions);
    u64map_done(&run->shapes);
    u64map_done(&run->composites);
    pl_layouts_done(&run->layouts);
    arena_done(&run->arena);
    mem_free(&run->s->budget, run, sizeof *run);
}

bool pl_instance_rest(PlRun *run)
{
    const bool has_long_values = run->longest_value > KEPT_CELL_BYTES;
    for (uint32_t i = 0; has_long_values && i < run->program->n_variables; i++) {
        pl_variable_done(run, &run->variables[i]);
    }
    for (PlSite *site = run->newest_site; has_long_values && site != NULL; site = site->older) {
        pl_variable_done(run, &site->operand);
    }
    const bool is_small = run->arena.total_bytes <= KEPT_ARENA_BYTES && run->longest_value <= KEPT_ARENA_BYTES;
    run->longest_value = 0;
    return is_small && !run->is_outdated && !run->has_mixed_layouts;
}

/* ---- calls ---- */

static void write_place(const PlRun *run, char out[CONTEXT_LINE_BYTES])
{
    const char *signature = run->program->signature;
    if (run->what == NULL) {
        (void)snprintf(out, CONTEXT_LINE_BYTES, "PL/pgSQL function %s", signature);
    } else if (run->line == 0) {
        (void)snprintf(out, CONTEXT_LINE_BYTES, "PL/pgSQL function %s %s", signature, run->what);
    } else {
        const bool is_phrase = strncmp(run->what, "during ", strlen("during ")) == 0;
        (void)snprintf(out, CONTEXT_LINE_BYTES, "PL/pgSQL function %s line %d %s%s", signature, run->line,
                       is_phrase ? "" : "at ", run->what);
    }
}

static void describe(void *arg, StrBuf *out)
{
    const PlRun *run = arg;
    char place[CONTEXT_LINE_BYTES];
    if (run->sql.p != NULL) {
        char line[FRAME_SQL_LINE_BYTES];
        frame_sql_line(run->sql, line);
        strbuf_printf(out, "%s\n", line);
    }
    write_place(run, place);
    strbuf_puts(out, place);
}

void pl_add_context(PlRun *run)
{
    char place[CONTEXT_LINE_BYTES];
    run->s->error.position = 0; /* it is one in a text that the client has not sent */
    if (!run->has_context) {
        write_place(run, place);
        frame_error_context(&run->s->error, "%s", place);
    }
    run->has_context = true;
}

static Status check_names(PlRun *run, bool has_values)
{
    bool have_changed = false;
    TRY(frame_names_update(run->s, &run->names, &have_changed));
    if (!have_changed) {
        return ST_OK;
    }
    run->epoch++;
    u64map_clear(&run->composites);
    return pl_renew_layouts(run, has_values);
}

Status pl_check_names(PlRun *run)
{
    return check_names(run, true);
}

Status pl_check_names_at_entry(PlRun *run)
{
    return check_names(run, false);
}

Status pl_enter(PlRun *run, FrameOptions options)
{
    options.describe = describe;
    options.describe_arg = run;
    run->flow = PL_FLOW_NEXT;
    run->row_count = 0;
    run->handled = NULL;
    run->line = 0;
    run->what = "during function entry";
    run->sql = (Str){0};
    run->has_context = false;
    return frame_push(run->s, &options, &run->frame);
}

Status pl_leave(PlRun *run, Status st)
{
    if (st != ST_OK) {
        pl_add_context(run);
    }
    return frame_pop(run->frame, st);
}
