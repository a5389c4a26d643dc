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

/*
 * Parses the text of master keys. `source` names its origin in errors, which never quote a key. Fails with F0000 if
 * there is no key.
 */
STATUS master_keys_parse(Budget *budget, Str text, const char *source, Error *err, MasterKeys **out_keys);
/*
 * Reads a file, which may be a pipe, and parses it as master_keys_parse does. Fails with F0000 if it cannot be read, or if
 * it is no mounted secret and all users can read it.
 */
STATUS master_keys_read_file(Budget *budget, const char *path, Error *err, MasterKeys **out_keys);
/* Wipes and frees the keys. NULL is allowed. */
void master_keys_free(MasterKeys *keys);
/* Returns the number of keys. */
unsigned master_keys_count(const MasterKeys *keys);
/* Returns the description of where the keys came from, for messages. */
const char *master_keys_source(const MasterKeys *keys);

/* How a line becomes a key. It is stored in the keyring's header. */
typedef struct MasterRecipe {
    uint32_t passes; /* of Argon2id; 0 for a line of hexadecimal digits, which is the key itself */
    uint32_t memory_kib;
    uint8_t salt[MASTER_SALT_BYTES];
} MasterRecipe;
STATIC_ASSERT(sizeof(MasterRecipe) == 24, "on-disk format");

/*
 * Returns new derivation parameters for key number `index`: Argon2id with a fresh salt for a passphrase, or all zero
 * for a hexadecimal key.
 */
MasterRecipe master_recipe_new(const MasterKeys *keys, unsigned index);
/* Returns whether the recipe's Argon2id cost is within the limits that this program accepts from a file. */
bool master_recipe_is_valid(const MasterRecipe *recipe);
/* Returns whether key number `index` is of the kind that the recipe is for: a passphrase, or a hexadecimal key. */
bool master_recipe_fits(const MasterRecipe *recipe, const MasterKeys *keys, unsigned index);
/*
 * Derives the master key from line number `index` by the recipe, which must be valid and fit. A passphrase takes about
 * 0.1 s and 64 MB, which libsodium allocates outside all budgets.
 */
STATUS master_key_derive(const MasterKeys *keys, unsigned index, const MasterRecipe *recipe, Error *err,
                         SealKey *out_key);

#endif
