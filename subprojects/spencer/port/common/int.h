/*
 * common/int.h: checked arithmetic for the engine.
 */
#ifndef RDB_SPENCER_INT_H
#define RDB_SPENCER_INT_H

#define pg_mul_size_overflow __builtin_mul_overflow

#endif
