http_sources = files(
  'access.c',
  'anonymous.c',
  'answer.c',
  'cluster/frames.c',
  'cluster/inbound.c',
  'cluster/outbound.c',
  'cluster/owner.c',
  'cluster/place.c',
  'exchange.c',
  'format_arrow.c',
  'format_csv.c',
  'format_json.c',
  'http1.c',
  'http2.c',
  'json_body.c',
  'link.c',
  'pool.c',
  'problem.c',
  'request.c',
  'request_ids.c',
  'route_console.c',
  'route_import.c',
  'route_monitor.c',
  'route_login.c',
  'route_neon.c',
  'route_openapi.c',
  'route_query.c',
  'routes.c',
  'row_format.c',
  'service.c',
  'sql_run.c',
  'subscribe/changes.c',
  'subscribe/cursor.c',
  'subscribe/event_json.c',
  'subscribe/live.c',
  'subscribe/message.c',
  'subscribe/route.c',
  'subscribe/subscription.c',
  'target.c',
  'websocket.c',
)
http_sources += custom_target(
  input: 'openapi.json',
  output: 'openapi_json.c',
  command: [python, files('../../tools/embed.py'), 'OPENAPI_JSON', '@INPUT@', '@OUTPUT@'],
)

# Debian 12 ships llhttp 8 as source. Without strict mode, which 9 always has, it accepts a bare CR and blanks in field names.
llhttp_dep = dependency('libllhttp', version: '>= 9', required: not fs.exists('/usr/share/llhttp/llhttp.c'))
if not llhttp_dep.found()
  llhttp_include = include_directories('/usr/share/include/llhttp', is_system: true)
  llhttp = static_library('llhttp',
    files('/usr/share/llhttp/api.c', '/usr/share/llhttp/http.c', '/usr/share/llhttp/llhttp.c'),
    include_directories: llhttp_include,
    c_args: ['-DLLHTTP_STRICT_MODE=1', '-w'],
    gnu_symbol_visibility: 'hidden',
  )
  llhttp_dep = declare_dependency(link_with: llhttp, include_directories: llhttp_include)
endif
http_deps = [
  llhttp_dep,
  dependency('libnghttp2'),
  dependency('libcrypto'),
  cc.find_library('wslay'),
]

console_dir = get_option('console')
if console_dir != ''
  if not fs.is_absolute(console_dir) or not fs.exists(console_dir / 'console_bundle.h')
    error('-Dconsole needs the absolute path of a directory that web/build.js has written')
  endif
  http_args = ['-I' + console_dir, '-DRDB_CONSOLE_DIR="@0@"'.format(console_dir)]
  http_deps += dependency('zlib')
  install_data(console_dir / 'console-notices.txt', install_dir: get_option('datadir') / 'doc/rustdb')
endif
