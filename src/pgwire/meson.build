pgwire_sources = files(
  'convert.c',
  'login.c',
  'order.c',
  'pgwire_frame.c',
  'pgwire_message.c',
  'pgwire_read.c',
  'pgwire_start.c',
  'protocol.c',
  'query.c',
  'reply.c',
  'rows.c',
  'waiting.c',
)
