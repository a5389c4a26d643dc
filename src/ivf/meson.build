ivf_sources = files(
  'build.c',
  'codes.c',
  'directory.c',
  'irregular.c',
  'kernels.c',
  'kmeans.c',
  'ranking.c',
  'rewrite.c',
  'search.c',
  'space.c',
  'stored.c',
  'verify.c',
  'write.c',
)
ivf_args = ['-ffp-contract=off'] # Stored points have the same bits on every processor.
