/*
 * contrib/postgres_fdw/postgres_fdw.c: the wrapper for PostgreSQL and RustDB servers, as a part of the engine.
 */
#include "contrib/postgres_fdw/options.h"

const Contrib postgres_fdw_contrib = {.part.steps[STEP_REGISTER] = postgres_fdw_register_validator};
