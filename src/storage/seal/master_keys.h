/*
 * storage/seal/master_keys.h: the master keys that an operator provides.
 *
 * The text has one key a line: 64 hexadecimal digits, or else a passphrase, from which Argon2id derives the key. White
 * space around a line and empty lines do not count. Any key may open a keyring; the first one seals it.
 */
#ifndef RDB_STORAGE_SEAL_MASTER_KEYS_H
#define RDB_STORAGE_SEAL_MASTER_KEYS_H

#include "storage/seal/seal.h"

enum { MASTER_KEYS_MAX = 16, MASTER_KEYS_TEXT_BYTES_MAX = 16384, MASTER_SALT_BYTES = 16 };

typedef struct MasterKeys MasterKeys;

/* `source` names the origin of the text in errors, which never quote a key. Fails with F0000 if there is no key. */
STATUS master_keys_parse(Budget *budget, Str text, const char *source, Error *err, MasterKeys **out_keys);
/* The same for the content of a file, which may be a pipe. */
STATUS master_keys_read_file(Budget *budget, const char *path, Error *err, MasterKeys **out_keys);
void master_keys_free(MasterKeys *keys); /* wipes them */
unsigned master_keys_count(const MasterKeys *keys);
const char *master_keys_source(const MasterKeys *keys);

/* How a line becomes a key. It is stored in the keyring's header. */
typedef struct MasterRecipe {
    uint32_t passes; /* of Argon2id; 0 for a line of hexadecimal digits, which is the key itself */
    uint32_t memory_kib;
    uint8_t salt[MASTER_SALT_BYTES];
} MasterRecipe;
STATIC_ASSERT(sizeof(MasterRecipe) == 24, "on-disk format");

MasterRecipe master_recipe_new(const MasterKeys *keys, unsigned index); /* with a fresh salt */
/* Is the cost within what a file may ask of this program? */
bool master_recipe_is_valid(const MasterRecipe *recipe);
/* Is the line of the kind that the recipe is for? */
bool master_recipe_fits(const MasterRecipe *recipe, const MasterKeys *keys, unsigned index);
/* The recipe must fit. A passphrase takes about 0.1 s and 64 MB, which libsodium allocates outside all budgets. */
STATUS master_key_derive(const MasterKeys *keys, unsigned index, const MasterRecipe *recipe, Error *err,
                         SealKey *out_key);

#endif
