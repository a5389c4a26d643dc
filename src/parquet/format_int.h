/*
 * parquet/format_int.h: the numbers of parquet.thrift, the format's specification. F_x_y is field y of struct x.
 */
#ifndef RDB_PARQUET_FORMAT_INT_H
#define RDB_PARQUET_FORMAT_INT_H

#include "types/datetime/datetime.h"

#define PARQUET_MAGIC "PAR1"
#define PARQUET_MAGIC_ENCRYPTED "PARE"
#define PARQUET_CREATOR "RustDB version "
/* The value of this key has one of these digits for each leaf. */
#define PARQUET_KEY_NUMERICS "rustdb.numerics"
enum {
    NUMERICS_NONE = '0',
    NUMERICS_AS_TEXT,
    /* Each chunk of the DECIMAL is followed by a page that the footer does not list, with a byte for each entry: its scale. */
    NUMERICS_WITH_SCALES,
};
enum { MAGIC_BYTES = 4, LENGTH_BYTES = 4 };

/* Parquet counts from 1970, and SQL values from 2000. The greatest integer and its negative are the infinities, as in DuckDB. */
enum { EPOCH_DAYS = PG_EPOCH_JDATE - UNIX_EPOCH_JDATE };
#define EPOCH_US (EPOCH_DAYS * US_PER_DAY)

typedef enum Storage {
    STORAGE_BOOLEAN,
    STORAGE_INT32,
    STORAGE_INT64,
    STORAGE_INT96,
    STORAGE_FLOAT,
    STORAGE_DOUBLE,
    STORAGE_BYTES,
    STORAGE_FIXED,
    STORAGE_NONE, /* a group */
} Storage;

typedef enum Repetition { REQUIRED, OPTIONAL, REPEATED } Repetition;

/* LogicalType. It has no number of its own for INTERVAL, but keeps this one free. */
typedef enum Meaning {
    MEANS_NOTHING,
    MEANS_STRING,
    MEANS_MAP,
    MEANS_LIST,
    MEANS_ENUM,
    MEANS_DECIMAL,
    MEANS_DATE,
    MEANS_TIME,
    MEANS_TIMESTAMP,
    MEANS_INTERVAL,
    MEANS_INTEGER,
    MEANS_NULL,
    MEANS_JSON,
    MEANS_BSON,
    MEANS_UUID,
    MEANS_FLOAT16,
    MEANS_VARIANT,
    MEANS_DURATION = UINT16_MAX + 1, /* only Arrow's metadata can say so */
} Meaning;

typedef enum TimeUnit { UNIT_SECONDS /* of a duration */, UNIT_MILLIS, UNIT_MICROS, UNIT_NANOS } TimeUnit;

typedef struct Annotation {
    Meaning meaning;
    TimeUnit unit;
    bool is_utc, is_unsigned;
    uint32_t bits, precision, scale;
} Annotation;

/* By ConvertedType, the annotation of older files. */
enum { CONVERTED_TYPES = 22 };
extern const Annotation parquet_converted_types[CONVERTED_TYPES];

enum {
    ENCODING_PLAIN,
    ENCODING_PLAIN_DICTIONARY = 2,
    ENCODING_RLE,
    ENCODING_BIT_PACKED,
    ENCODING_DELTA,
    ENCODING_DELTA_LENGTH,
    ENCODING_DELTA_BYTES,
    ENCODING_RLE_DICTIONARY,
    ENCODING_STREAM_SPLIT,
};

enum { PAGE_OF_DATA, PAGE_OF_INDEX, PAGE_OF_DICTIONARY, PAGE_OF_DATA_V2 };

enum { F_FILE_VERSION = 1, F_FILE_SCHEMA, F_FILE_ROWS, F_FILE_GROUPS, F_FILE_PAIRS };
enum { F_FILE_CREATOR = 6, F_FILE_ORDERS, F_FILE_ENCRYPTION };
enum { F_PAIR_KEY = 1, F_PAIR_VALUE };
enum { F_ELEMENT_TYPE = 1, F_ELEMENT_LENGTH, F_ELEMENT_REPETITION, F_ELEMENT_NAME, F_ELEMENT_CHILDREN };
enum { F_ELEMENT_CONVERTED = 6, F_ELEMENT_SCALE, F_ELEMENT_PRECISION, F_ELEMENT_LOGICAL = 10 };
enum { F_DECIMAL_SCALE = 1, F_DECIMAL_PRECISION };
enum { F_TIME_UTC = 1, F_TIME_UNIT };
enum { F_INTEGER_BITS = 1, F_INTEGER_SIGNED };
enum { F_ORDER_OF_TYPE = 1 };
enum { F_GROUP_CHUNKS = 1, F_GROUP_BYTES, F_GROUP_ROWS };
enum { F_CHUNK_PATH = 1, F_CHUNK_OFFSET, F_CHUNK_META };
enum { F_META_TYPE = 1, F_META_ENCODINGS, F_META_PATH, F_META_CODEC, F_META_VALUES, F_META_BYTES, F_META_STORED };
enum { F_META_DATA_AT = 9, F_META_DICTIONARY_AT = 11, F_META_STATISTICS };
enum { F_STAT_OLD_MAX = 1, F_STAT_OLD_MIN, F_STAT_NULLS, F_STAT_DISTINCT, F_STAT_MAX, F_STAT_MIN };
enum { F_PAGE_TYPE = 1, F_PAGE_BYTES, F_PAGE_STORED, F_PAGE_CRC, F_PAGE_DATA, F_PAGE_DICTIONARY = 7, F_PAGE_V2 };
enum {
    F_DATA_VALUES = 1,
    F_DATA_ENCODING,
    F_DATA_DEFINITIONS,
    F_DATA_REPETITIONS
}; /* a dictionary has the first two */
enum { F_V2_VALUES = 1, F_V2_ENCODING = 4, F_V2_DEFINITIONS, F_V2_REPETITIONS, F_V2_COMPRESSED };

#endif
