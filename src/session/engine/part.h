/*
 * session/engine/part.h: the life cycle of a module that lies above the session and keeps state in an engine.
 *
 * Such a module is a *part*, and `boot` lists the parts. Callbacks that start something run in the order of that list,
 * and those that end something in the reverse order. Every callback may be NULL. Those that end something must cope
 * with a part that was opened only partly, or not at all.
 */
#ifndef RDB_SESSION_ENGINE_PART_H
#define RDB_SESSION_ENGINE_PART_H

#include "session/engine/engine.h"
#include "session/session.h"

/* The steps of opening, in their order. Those from STEP_PROMOTE on belong to a follower's promotion. */
typedef enum EngineStep {
    STEP_REGISTER,   /* SQL functions and views go into the registry */
    STEP_OPEN,       /* the catalog and the event store are open */
    STEP_INITIALISE, /* only in a new directory; repeated if the initialisation is cut short */
    STEP_UPGRADE,    /* DDL is kept out; not if new or a follower; also before STEP_SETTLED and in engine_upgrade */
    STEP_START,      /* sessions can run; also on a follower */
    STEP_REBUILD,    /* not if new or a follower; also after STEP_SETTLED, where it may last until cx->intr is set */
    STEP_SERVE,      /* after all parts have started; not on a follower */
    STEP_PROMOTE,    /* the engine can write, and admits no writer yet */
    STEP_LEAD,       /* writers are admitted; only with threads */
    STEP_SETTLED,    /* in the background, once the previous leader's temporary tables are gone; only with threads */
    ENGINE_STEPS
} EngineStep;

/* A definition that matters to a part which stores names in tables. */
typedef struct NameChange {
    enum {
        NAME_ROLE,      /* a role is created, renamed or dropped */
        NAME_DATABASE,  /* a database is renamed */
        NAME_COPY,      /* a database is created from the template `old_name` */
        NAME_EXTENSION, /* an extension is created */
    } kind;
    Oid oid;
    const char *old_name, *new_name; /* NULL = none */
} NameChange;

typedef struct EnginePart {
    const struct IndexMethod *index_methods;                          /* for catalog_add_methods, before recovery */
    const struct ForeignWrapper *foreign_wrapper;                     /* plan/foreign/wrapper.h */
    const struct ForeignImporter *foreign_importer;                   /* session/statement/foreign_import.h */
    Status (*prepare)(Engine *e, const EngineOptions *o, Error *err); /* the settings are read; before all steps */
    Status (*steps[ENGINE_STEPS])(Ctx *cx, Engine *e);

    /* Closing, in this order. */
    void (*interrupt)(Engine *e);              /* ends threads that wait for the replica, which stops next */
    void (*stop)(Engine *e);                   /* ends threads that write; also before a check, so maybe twice */
    void (*close)(Engine *e, bool checkpoint); /* no session is left; transactions still work */
    void (*release)(Engine *e);                /* nothing reads the part's state any more */

    Status (*write_metrics)(Ctx *cx, Engine *e, StrBuf *out);
    void (*definitions_changed)(Engine *e);               /* a transaction with definitions has committed */
    Status (*database_arrived)(Session *s, Oid database); /* from another group; it may be told more than once */
    void (*settings_changed)(Engine *e);                  /* the configuration has been read again */
    void (*clients_resume)(Engine *e); /* a request has found EngineStats.sampler_state other than busy */
    Status (*name_changed)(Session *s, const NameChange *change); /* in the transaction of the definition */
    void (*session_ends)(Session *s);
    bool (*holds_session)(const Session *s); /* then the session cannot be reset for another client */

    /* A WideService of the part's own, and its WideHandler (session/cluster/cluster_wide.h). */
    unsigned service;
    Status (*serve)(Session *s, Str request, StrBuf *answer);
} EnginePart;

/* Returns the engine's registry of functions, to which parts add theirs in STEP_REGISTER. */
struct Registry *parts_registry(Engine *e);

/* Calls `prepare` of every part, after the settings are read and before all steps. It stops at the first failure. */
STATUS parts_prepare(Engine *e, const EngineOptions *o, Error *err);

/* Calls every part's callback for this step of opening or promotion. It stops at the first failure. */
STATUS parts_step(Ctx *cx, Engine *e, EngineStep step);

/* Calls `interrupt` of every part in reverse order, to end the threads that wait for the replica. */
void parts_interrupt(Engine *e);

/* Calls `stop` of every part in reverse order, to end the threads that write. */
void parts_stop(Engine *e);

/* Calls `close` of every part in reverse order, when no session is left. */
void parts_close(Engine *e, bool checkpoint);

/* Calls `release` of every part in reverse order, to free its state. */
void parts_release(Engine *e);

/* Lets every part append its metrics to `out`. It stops at the first failure. */
STATUS parts_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* Tells every part that a transaction with DDL has committed. */
void parts_definitions_changed(Engine *e);

/* Tells every part that this group has become the owner of a database. `s` is in another, and has a transaction. */
STATUS parts_database_arrived(Session *s, Oid database);

/* Tells every part that the configuration has been reloaded. */
void parts_settings_changed(Engine *e);

/* Tells every part that a client's request has arrived after a quiet period. */
void parts_clients_resume(Engine *e);

/* Tells every part of a NameChange, within the transaction of the DDL. It stops at the first failure. */
STATUS parts_name_changed(Session *s, const NameChange *change);

/* Tells every part, in reverse order, that the session is ending. */
void parts_session_ends(Session *s);

/* Returns whether any part keeps state in the session that prevents its reuse for another client. */
bool parts_hold_session(const Session *s);

#endif
