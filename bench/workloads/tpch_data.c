/*
 * bench/workloads/tpch_data.c: data for the TPC-H queries: tpch_data SCALE FOLDER writes one file of COPY's text format for each table.
 *
 * Sizes, keys, value ranges and correlations are those of the specification (clause 4.2) as far as the queries see them; texts come from a
 * smaller vocabulary. Each row has a seed of its own, so a row is the same whatever was written before it. At any scale the same
 * call gives the same bytes.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct Random {
    uint64_t state;
} Random;

static Random random_of(uint64_t table, uint64_t row)
{
    return (Random){table << 56 ^ row * UINT64_C(0x9e3779b97f4a7c15)};
}

/* splitmix64 */
static uint64_t next(Random *r)
{
    uint64_t x = r->state += UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static int64_t between(Random *r, int64_t low, int64_t high)
{
    return low + (int64_t)(next(r) % (uint64_t)(high - low + 1));
}

/* ---- texts ---- */

#define PICK(r, list) ((list)[next(r) % (sizeof(list) / sizeof *(list))])

static const char *const colors[] = {
    "almond", "antique", "aquamarine", "azure",     "beige",     "bisque",    "black",  "blanched",   "blue",
    "blush",  "brown",   "burlywood",  "burnished", "chiffon",   "chocolate", "coral",  "cornflower", "cornsilk",
    "cream",  "cyan",    "dark",       "deep",      "dim",       "dodger",    "drab",   "firebrick",  "floral",
    "forest", "frosted", "gainsboro",  "ghost",     "goldenrod", "green",     "grey",   "honeydew",   "hot",
    "indian", "ivory",   "khaki",      "lace",      "lavender",  "lawn",      "lemon",  "light",      "lime",
    "linen",  "magenta", "maroon",     "medium",    "metallic",  "midnight",  "mint",   "misty",      "moccasin",
    "navajo", "navy",    "olive",      "orange",    "orchid",    "pale",      "papaya", "peach",      "peru",
    "pink",   "plum",    "powder",     "puff",      "purple",    "red",       "rose",   "rosy",       "royal",
    "saddle", "salmon",  "sandy",      "seashell",  "sienna",    "sky",       "slate",  "smoke",      "snow",
    "spring", "steel",   "tan",        "thistle",   "tomato",    "turquoise", "violet", "wheat",      "white",
    "yellow", "gold"};
static const char *const words[] = {
    "accounts",  "packages",    "requests",  "deposits", "theodolites", "instructions", "foxes",        "ideas",
    "pinto",     "beans",       "special",   "pending",  "unusual",     "express",      "furiously",    "carefully",
    "slyly",     "quickly",     "blithely",  "final",    "regular",     "ironic",       "even",         "bold",
    "silent",    "sleep",       "wake",      "haggle",   "nag",         "cajole",       "among",        "above",
    "according", "to",          "the",       "never",    "platelets",   "asymptotes",   "dependencies", "courts",
    "dolphins",  "multipliers", "sauternes", "warthogs", "against",     "across",       "after",        "along",
    "detect",    "integrate"};

static void put_words(FILE *f, Random *r, int64_t min, int64_t max)
{
    int64_t left = between(r, min, max);
    const char *w = PICK(r, words);
    for (int64_t n = (int64_t)strlen(w); left >= n; n = (int64_t)strlen(w) + 1) {
        fputs(w, f);
        left -= n;
        w = PICK(r, words);
        if (left > (int64_t)strlen(w)) {
            fputc(' ', f);
        }
    }
}

static void put_address(FILE *f, Random *r)
{
    static const char letters[] = "0123456789abcdefghijklmnopqrstuvwxyz ABCDEFGHIJKLMNOPQRSTUVWXYZ,";
    for (int64_t n = between(r, 10, 40); n > 0; n--) {
        fputc(n == 1 ? 'x' : letters[next(r) % (sizeof letters - 1)], f);
    }
}

static void put_phone(FILE *f, Random *r, int64_t nation)
{
    int64_t a = between(r, 100, 999);
    int64_t b = between(r, 100, 999);
    fprintf(f, "%d-%d-%d-%d", (int)nation + 10, (int)a, (int)b, (int)between(r, 1000, 9999));
}

static void put_cents(FILE *f, int64_t cents)
{
    fprintf(f, "%s%lld.%02lld", cents < 0 ? "-" : "", (long long)llabs(cents) / 100, (long long)llabs(cents) % 100);
}

/* Days since 1992-01-01. */
static void put_date(FILE *f, int64_t day)
{
    static const int months[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int year = 1992;
    int month = 0;
    for (int n = 366; day >= n; n = year % 4 == 0 ? 366 : 365) {
        day -= n;
        year++;
    }
    for (int n = 31; day >= n; n = months[month] + (month == 1 && year % 4 == 0)) {
        day -= n;
        month++;
    }
    fprintf(f, "%d-%02d-%02d", year, month + 1, (int)day + 1);
}

/* ---- tables ---- */

enum { REGION, NATION, PART, SUPPLIER, PARTSUPP, CUSTOMER, ORDERS, TABLES };
enum { LAST_ORDER_DAY = 2405, CURRENT_DAY = 1263 }; /* 1998-08-02, 1995-06-17 */

typedef struct Sizes {
    int64_t suppliers, parts, customers, orders;
} Sizes;

static void regions(FILE *f)
{
    static const char *const names[] = {"AFRICA", "AMERICA", "ASIA", "EUROPE", "MIDDLE EAST"};
    for (int i = 0; i < 5; i++) {
        Random r = random_of(REGION, (uint64_t)i);
        fprintf(f, "%d\t%s\t", i, names[i]);
        put_words(f, &r, 31, 115);
        fputc('\n', f);
    }
}

static void nations(FILE *f)
{
    static const struct {
        const char *name;
        int region;
    } all[] = {{"ALGERIA", 0},      {"ARGENTINA", 1},  {"BRAZIL", 1},  {"CANADA", 1},         {"EGYPT", 4},
               {"ETHIOPIA", 0},     {"FRANCE", 3},     {"GERMANY", 3}, {"INDIA", 2},          {"INDONESIA", 2},
               {"IRAN", 4},         {"IRAQ", 4},       {"JAPAN", 2},   {"JORDAN", 4},         {"KENYA", 0},
               {"MOROCCO", 0},      {"MOZAMBIQUE", 0}, {"PERU", 1},    {"CHINA", 2},          {"ROMANIA", 3},
               {"SAUDI ARABIA", 4}, {"VIETNAM", 2},    {"RUSSIA", 3},  {"UNITED KINGDOM", 3}, {"UNITED STATES", 1}};
    for (int i = 0; i < 25; i++) {
        Random r = random_of(NATION, (uint64_t)i);
        fprintf(f, "%d\t%s\t%d\t", i, all[i].name, all[i].region);
        put_words(f, &r, 31, 114);
        fputc('\n', f);
    }
}

static int64_t retail_cents(int64_t part)
{
    return 90000 + part / 10 % 20001 + 100 * (part % 1000);
}

static void parts(FILE *f, const Sizes *s)
{
    static const char *const a[] = {"STANDARD", "SMALL", "MEDIUM", "LARGE", "ECONOMY", "PROMO"};
    static const char *const b[] = {"ANODIZED", "BURNISHED", "PLATED", "POLISHED", "BRUSHED"};
    static const char *const c[] = {"TIN", "NICKEL", "BRASS", "STEEL", "COPPER"};
    static const char *const sizes[] = {"SM", "LG", "MED", "JUMBO", "WRAP"};
    static const char *const boxes[] = {"CASE", "BOX", "BAG", "JAR", "PKG", "PACK", "CAN", "DRUM"};
    for (int64_t i = 1; i <= s->parts; i++) {
        Random r = random_of(PART, (uint64_t)i);
        fprintf(f, "%lld\t", (long long)i);
        for (int k = 0; k < 5; k++) {
            fprintf(f, "%s%s", k > 0 ? " " : "", PICK(&r, colors));
        }
        int maker = (int)between(&r, 1, 5);
        fprintf(f, "\tManufacturer#%d\tBrand#%d%d", maker, maker, (int)between(&r, 1, 5));
        const char *first = PICK(&r, a);
        const char *second = PICK(&r, b);
        fprintf(f, "\t%s %s %s\t%d\t", first, second, PICK(&r, c), (int)between(&r, 1, 50));
        const char *size = PICK(&r, sizes);
        fprintf(f, "%s %s\t", size, PICK(&r, boxes));
        put_cents(f, retail_cents(i));
        fputc('\t', f);
        put_words(f, &r, 5, 22);
        fputc('\n', f);
    }
}

/* The k-th of four suppliers of a part. */
static int64_t supplier_of(const Sizes *s, int64_t part, int64_t k)
{
    return (part + k * (s->suppliers / 4 + (part - 1) / s->suppliers)) % s->suppliers + 1;
}

static void suppliers(FILE *f, const Sizes *s)
{
    for (int64_t i = 1; i <= s->suppliers; i++) {
        Random r = random_of(SUPPLIER, (uint64_t)i);
        int64_t nation = between(&r, 0, 24);
        fprintf(f, "%lld\tSupplier#%09lld\t", (long long)i, (long long)i);
        put_address(f, &r);
        fprintf(f, "\t%d\t", (int)nation);
        put_phone(f, &r, nation);
        fputc('\t', f);
        put_cents(f, between(&r, -99999, 999999));
        fputc('\t', f);
        put_words(f, &r, 10, 30);
        if (i % 1000 == 7) { /* ten of 10,000 */
            fprintf(f, " Customer %s %s", PICK(&r, words), i % 2000 == 7 ? "Complaints" : "Recommends");
        }
        fputc('\n', f);
    }
}

static void part_suppliers(FILE *f, const Sizes *s)
{
    for (int64_t i = 1; i <= s->parts; i++) {
        Random r = random_of(PARTSUPP, (uint64_t)i);
        for (int64_t k = 0; k < 4; k++) {
            fprintf(f, "%lld\t%lld\t%d\t", (long long)i, (long long)supplier_of(s, i, k), (int)between(&r, 1, 9999));
            put_cents(f, between(&r, 100, 100000));
            fputc('\t', f);
            put_words(f, &r, 49, 198);
            fputc('\n', f);
        }
    }
}

static void customers(FILE *f, const Sizes *s)
{
    static const char *const segments[] = {"AUTOMOBILE", "BUILDING", "FURNITURE", "MACHINERY", "HOUSEHOLD"};
    for (int64_t i = 1; i <= s->customers; i++) {
        Random r = random_of(CUSTOMER, (uint64_t)i);
        int64_t nation = between(&r, 0, 24);
        fprintf(f, "%lld\tCustomer#%09lld\t", (long long)i, (long long)i);
        put_address(f, &r);
        fprintf(f, "\t%d\t", (int)nation);
        put_phone(f, &r, nation);
        fputc('\t', f);
        put_cents(f, between(&r, -99999, 999999));
        fprintf(f, "\t%s\t", PICK(&r, segments));
        put_words(f, &r, 29, 116);
        fputc('\n', f);
    }
}

/* ---- orders and their lines ---- */

typedef struct Totals {
    int64_t price; /* cents */
    int open, lines;
} Totals;

static void put_line(FILE *f, Random *r, const Sizes *s, int64_t key, int number, int64_t ordered, Totals *io)
{
    static const char *const instructions[] = {"DELIVER IN PERSON", "COLLECT COD", "NONE", "TAKE BACK RETURN"};
    static const char *const modes[] = {"REG AIR", "AIR", "RAIL", "SHIP", "TRUCK", "MAIL", "FOB"};
    int64_t part = between(r, 1, s->parts);
    int64_t supplier = supplier_of(s, part, between(r, 0, 3));
    int64_t quantity = between(r, 1, 50);
    int64_t discount = between(r, 0, 10);
    int64_t tax = between(r, 0, 8);
    int64_t price = quantity * retail_cents(part);
    int64_t shipped = ordered + between(r, 1, 121);
    int64_t committed = ordered + between(r, 30, 90);
    int64_t received = shipped + between(r, 1, 30);
    fprintf(f, "%lld\t%lld\t%lld\t%d\t%lld\t", (long long)key, (long long)part, (long long)supplier, number,
            (long long)quantity);
    put_cents(f, price);
    fprintf(f, "\t0.%02d\t0.%02d\t%c\t%c\t", (int)discount, (int)tax,
            received > CURRENT_DAY ? 'N' : "RA"[between(r, 0, 1)], shipped > CURRENT_DAY ? 'O' : 'F');
    put_date(f, shipped);
    fputc('\t', f);
    put_date(f, committed);
    fputc('\t', f);
    put_date(f, received);
    const char *instruction = PICK(r, instructions);
    fprintf(f, "\t%s\t%s\t", instruction, PICK(r, modes));
    put_words(f, r, 10, 43);
    fputc('\n', f);
    io->price += price * (100 - discount) * (100 + tax) / 10000;
    io->open += shipped > CURRENT_DAY;
    io->lines++;
}

static void orders(FILE *f, FILE *lines, const Sizes *s)
{
    static const char *const priorities[] = {"1-URGENT", "2-HIGH", "3-MEDIUM", "4-NOT SPECIFIED", "5-LOW"};
    for (int64_t i = 0; i < s->orders; i++) {
        Random r = random_of(ORDERS, (uint64_t)i);
        int64_t key = i / 8 * 32 + i % 8 + 1; /* a quarter of the keys is used */
        int64_t customer = between(&r, 1, s->customers);
        int64_t ordered = between(&r, 0, LAST_ORDER_DAY);
        Totals t = {0, 0, 0};
        customer = customer % 3 == 0 ? customer - 1 : customer; /* a third has never ordered */
        for (int n = (int)between(&r, 1, 7), k = 1; k <= n; k++) {
            put_line(lines, &r, s, key, k, ordered, &t);
        }
        fprintf(f, "%lld\t%lld\t%c\t", (long long)key, (long long)customer,
                t.open == 0         ? 'F'
                : t.open == t.lines ? 'O'
                                    : 'P');
        put_cents(f, t.price);
        fputc('\t', f);
        put_date(f, ordered);
        fprintf(f, "\t%s\t", PICK(&r, priorities));
        fprintf(f, "Clerk#%09d\t0\t", (int)between(&r, 1, s->orders / 1500 + 1));
        put_words(f, &r, 19, 78);
        fputc('\n', f);
    }
}

/* ---- files ---- */

static FILE *create(const char *folder, const char *table)
{
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/%s.txt", folder, table);
    FILE *f = fopen(path, "w");
    if (f == NULL) {
        perror(path);
        exit(1);
    }
    return f;
}

static void finish(FILE *f)
{
    if (ferror(f) || fclose(f) != 0) {
        perror("tpch_data");
        exit(1);
    }
}

int main(int argc, char **argv)
{
    double scale = argc == 3 ? strtod(argv[1], NULL) : 0;
    if (scale < 0.001 || scale > 1000) {
        (void)fprintf(stderr, "usage: tpch_data SCALE FOLDER, with a scale from 0.001 to 1000\n");
        return 2;
    }
    const Sizes s = {(int64_t)(scale * 10000), (int64_t)(scale * 200000), (int64_t)(scale * 150000),
                     (int64_t)(scale * 1500000)};
    static void (*const tables[])(FILE *, const Sizes *) = {parts, suppliers, part_suppliers, customers};
    static const char *const names[] = {"part", "supplier", "partsupp", "customer"};
    FILE *f = create(argv[2], "region");
    regions(f);
    finish(f);
    f = create(argv[2], "nation");
    nations(f);
    finish(f);
    for (int i = 0; i < 4; i++) {
        f = create(argv[2], names[i]);
        tables[i](f, &s);
        finish(f);
    }
    f = create(argv[2], "orders");
    FILE *lines = create(argv[2], "lineitem");
    orders(f, lines, &s);
    finish(lines);
    finish(f);
    return 0;
}
