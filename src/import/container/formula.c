/*
 * import/container/formula.c: references to cells, and whether a formula sums up its own column. Nothing is computed.
 */
#include "base/rng.h"
#include "import/container/workbook.h"

static void advance(Str *io, size_t bytes)
{
    *io = (Str){io->p + bytes, io->len - bytes};
}

static bool take(Str *io, char c)
{
    const bool is_there = io->len > 0 && io->p[0] == c;
    advance(io, is_there);
    return is_there;
}

static bool is_letter(char c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

/* B7 or $B$7. Either half may be missing, and is 0 then. */
static CellRange take_cell(Str *io)
{
    uint32_t column = 0, row = 0;
    for (take(io, '$'); io->len > 0 && is_letter(io->p[0]) && column <= SHEET_COLUMNS_MAX; advance(io, 1)) {
        column = column * 26 + (io->p[0] & 0x1f);
    }
    for (take(io, '$'); io->len > 0 && ascii_digit(io->p[0]) && row <= SHEET_ROWS_MAX; advance(io, 1)) {
        row = row * 10 + (uint32_t)(io->p[0] - '0');
    }
    return (CellRange){column, row, column, row};
}

CellRange range_take(Str *io)
{
    const CellRange first = take_cell(io), last = take(io, ':') ? take_cell(io) : first;
    const bool is_valid = first.left <= last.right && last.right <= SHEET_COLUMNS_MAX && first.top <= last.bottom &&
                          last.bottom <= SHEET_ROWS_MAX;
    return is_valid ? (CellRange){first.left, first.top, last.right, last.bottom} : (CellRange){0};
}

uint32_t formula_title_row(Str formula)
{
    uint32_t row = 0;
    for (bool in_name = false; formula.len > 0;) {
        if (!in_name && take(&formula, '!')) {
            const CellRange range = range_take(&formula);
            row = range.left == 0 ? range.bottom : row;
        } else {
            in_name ^= formula.p[0] == '\'';
            advance(&formula, 1);
        }
    }
    return row;
}

/* Takes a known function's name and its parenthesis. */
static bool take_function(Str *io, unsigned *io_marks)
{
    static const struct {
        const char *names;
        unsigned mark;
    } functions[] = {{"sum round iferror ", 0},
                     {"subtotal aggregate _xlfn.aggregate ", MARK_SUBTOTAL},
                     {"average median min max count counta stdev ", MARK_SUMMARY}};
    Str name = {io->p, 0};
    while (name.len < io->len && (is_letter(io->p[name.len]) || io->p[name.len] == '_' || io->p[name.len] == '.')) {
        name.len++;
    }
    for (size_t i = 0; i < ARRAY_LEN(functions) && name.len < io->len && io->p[name.len] == '('; i++) {
        if (is_one_of(name, functions[i].names)) {
            *io_marks |= functions[i].mark;
            advance(io, name.len + 1);
            return true;
        }
    }
    return false;
}

unsigned formula_marks(Str formula, uint32_t column, uint32_t row)
{
    unsigned marks = 0, cells = 0;
    bool is_argument = false; /* a number may stand here, as in SUBTOTAL(9,B2:B7), but not in MAX(A2:A7)+1 */
    while ((formula = str_trim(formula)).len > 0) {
        const char *begin = formula.p;
        if (take(&formula, ',') || take_function(&formula, &marks)) {
            is_argument = true;
        } else if (take(&formula, '+') || take(&formula, '(') || take(&formula, ')') || take(&formula, '=')) {
            is_argument = false;
        } else if (is_argument && ascii_digit(*begin)) {
            advance(&formula, 1);
        } else {
            const CellRange r = range_take(&formula);
            if (r.left != column || r.right != column || r.top == 0 || (r.top <= row && row <= r.bottom)) {
                return 0;
            }
            cells += memchr(begin, ':', (size_t)(formula.p - begin)) != NULL ? 2 : 1;
        }
    }
    return cells < 2 ? 0 : marks != 0 ? marks : MARK_SUM;
}

uint64_t formula_hash(Str formula, uint32_t row)
{
    uint64_t hash = 0;
    while (formula.len > 0) {
        const char c = formula.p[0];
        advance(&formula, 1);
        const bool is_relative = is_letter(c) && formula.len > 0 && ascii_digit(formula.p[0]);
        const uint64_t distance = is_relative ? take_cell(&formula).top - row : 0;
        hash = mix64(hash + (distance << 8) + (uint8_t)c);
    }
    return hash;
}
