/*
 * bind/routine/written_arguments.h: keeps how the call of a built-in function has written its arguments.
 *
 * The bound call has all arguments by position, with the defaults filled in. A definition must show what the user has
 * written, because migration tools compare it with their own text.
 */
#ifndef RDB_BIND_ROUTINE_WRITTEN_ARGUMENTS_H
#define RDB_BIND_ROUTINE_WRITTEN_ARGUMENTS_H

#include "bind/bind_int.h"

/*
 * Replaces *io_call, which is what `written` was bound to, by a copy that has ExprCall.written. It stays as it is if it
 * is no call of `fn`, or if all arguments were written by position.
 */
STATUS routine_note_written_arguments(Binder *b, const AstFuncCall *written, const FnRow *fn, const Expr **io_call);

#endif
