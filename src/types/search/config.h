/*
 * types/search/config.h: the configurations and dictionaries of text search. Their OIDs are those of the rows of
 * pg_ts_config and pg_ts_dict. The built-in ones are facts; the catalog makes a TsLookup of the others.
 */
#ifndef RDB_TYPES_SEARCH_CONFIG_H
#define RDB_TYPES_SEARCH_CONFIG_H

#include "base/status.h"
#include "types/value.h"

enum { TS_TOKEN_TYPES = 23, OID_TS_PARSER = 3722, OID_TS_SIMPLE_TEMPLATE = 3727, OID_TS_SNOWBALL_TEMPLATE = 13150 };

typedef struct TsDictionary {
    Oid oid;
    const struct TsLanguage *stop_words, *stemmer; /* NULL = none */
    const struct ExtensionDictionary *filtering;   /* unless NULL, it only hands the word to the next one */
    bool accepts;                                  /* otherwise it knows only its stop words */
} TsDictionary;

typedef struct TsDictionaries {
    TsDictionary *v;
    uint32_t n;
} TsDictionaries;

/* A configuration. A built-in one is a language, which has a dictionary of the same name. */
struct TsLanguage {
    const char *name;
    Oid config, dictionary;
    const Str *stop_words; /* sorted */
    size_t n_stop_words;
    bool ascii_is_english;
    TsDictionaries *map; /* of a user's: by token type, from 1. It has no other fields but `config` */
};

typedef struct ExtensionLabel {
    Oid function;
    const char *provider, *text;
} ExtensionLabel;

/* The objects of users in one database, each kind sorted by OID. It never changes. */
typedef struct TsLookup {
    const struct TsLanguage *configs;
    uint32_t n_configs;
    TsDictionaries dictionaries;
    bool stems_as_18;             /* the database has the extension stemmers_18 */
    const ExtensionLabel *labels; /* for extension_label, sorted by function and provider */
    uint32_t n_labels;
} TsLookup;

const struct TsLanguage *ts_users_config(const TsLookup *lookup, Oid config); /* NULL = none; `lookup` may be NULL */
/* Changes with what any of the objects does, and is the same after a restart. `lookup` may be NULL. */
uint64_t ts_lookup_hash(const TsLookup *lookup);
/* Gives a dictionary of the template one option. 22023 for a wrong one, and 0A000 for what needs a file. */
STATUS ts_dictionary_option(Oid template, Str name, Str value, Error *err, TsDictionary *io_dictionary);
/* The alias of a token type, as ts_token_type has it, and its description. */
const char *ts_token_alias(unsigned type, const char **out_description);

/* The configuration that a value of default_text_search_config names; 0 = none. */
Oid ts_config_of_setting(Str value);
const char *ts_config_name(Oid config); /* NULL = none */

#endif
