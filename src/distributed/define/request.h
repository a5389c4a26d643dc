/*
 * distributed/define/request.h: the bytes of CALL_DEFINE: a DefineHeader, the body, and the tape. Only the kinds that record have an answer. Private.
 */
#ifndef RDB_DISTRIBUTED_DEFINE_REQUEST_H
#define RDB_DISTRIBUTED_DEFINE_REQUEST_H

#include "distributed/define/definition.h"

/* The numbers are sent. */
typedef enum DefineKind {
    DEFINE_TEXT = 1,        /* the body is one statement */
    DEFINE_STEP = 2,        /* the body is the step's arguments, each a u32 */
    DEFINE_LOCK = 3,        /* the body is a DefineLock */
    DEFINE_RECORD = 4,      /* the body is one statement, which the group runs without a tape (shared_objects.h) */
    DEFINE_RECORD_STEP = 5, /* likewise for a step */
} DefineKind;

typedef struct DefineHeader {
    uint16_t kind;
    uint16_t format; /* that is active in home; 0 before FEATURE_DEFINED_FORMAT */
    union {
        uint32_t step; /* of DEFINE_STEP */
        Oid extension; /* of DEFINE_TEXT: CatView.creating_extension */
    };
    Oid role; /* the current one, which in a SECURITY DEFINER function no setting tells */
    uint32_t body_bytes;
    uint64_t digest; /* OidTape.digest */
} DefineHeader;
STATIC_ASSERT(sizeof(DefineHeader) == 24, "the header of a definition's request");

typedef struct DefineLock {
    Oid table;
    uint32_t mode;
    uint32_t is_nowait;
} DefineLock;

typedef struct DefineRequest {
    DefineHeader header; /* definition_call fills in the format, the role and the length */
    Str body, tape;
} DefineRequest;

/* Sends the request to the groups, as remote_call does. */
STATUS definition_call(Session *s, const GroupList *groups, unsigned flags, const DefineRequest *request,
                       CallAnswer *take, void *arg);

#endif
