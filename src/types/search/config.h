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

/* Returns the user-defined configuration with this OID, or NULL if there is none. `lookup` may be NULL. */
const struct TsLanguage *ts_users_config(const TsLookup *lookup, Oid config);
/* Returns a hash of the behaviour of all user-defined objects, which is stable across restarts. `lookup` may be
 * NULL. */
uint64_t ts_lookup_hash(const TsLookup *lookup);
/* Applies one option to a dictionary of the template. Fails with 22023 for an unknown option, 0A000 for one that needs
 * a file, 42704 for an unknown stemmer and 42601 for a bad Boolean. */
STATUS ts_dictionary_option(Oid template, Str name, Str value, Error *err, TsDictionary *io_dictionary);
/* Returns the alias of a token type (1 to TS_TOKEN_TYPES) and its description, as ts_token_type shows them. */
const char *ts_token_alias(unsigned type, const char **out_description);

/* Returns the OID of the built-in configuration that a value of default_text_search_config names, or 0. */
Oid ts_config_of_setting(Str value);
/* Returns the name of a built-in configuration, or NULL if the OID is not one. */
const char *ts_config_name(Oid config);

#endif
