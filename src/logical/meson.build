logical_sources = files(
  'decoder.c',
  'functions.c',
  'part.c',
  'pgoutput.c',
  'pgoutput_options.c',
  'published.c',
  'route.c',
  'slots.c',
  'snapshot.c',
  'test_decoding.c',
  'views.c',
)
