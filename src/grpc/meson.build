grpc_sources = files(
  'call.c',
  'database.c',
  'descriptors.c',
  'events.c',
  'flight/actions.c',
  'flight/catalog.c',
  'flight/endpoints.c',
  'flight/execution.c',
  'flight/handles.c',
  'flight/messages.c',
  'flight/parameters.c',
  'flight/put.c',
  'flight/queries.c',
  'flight/result.c',
  'flight/service.c',
  'flight/spool.c',
  'flight/sql_info.c',
  'flight/table_schemas.c',
  'frame.c',
  'health.c',
  'protobuf.c',
  'reflection.c',
  'result.c',
  'services.c',
  'status.c',
)
grpc_args = ['-DRDB_VERSION="@0@"'.format(meson.project_version())]

# "grpc/protos.h" has the messages of all files in proto/. Each of them is listed here, so that a change is noticed.
proto_dir = meson.project_source_root() / 'proto'
database_proto = files(proto_dir / 'rustdb/v1/database.proto')
protos = custom_target('protos',
  output: ['protos.c', 'protos.h'],
  command: [python, files('../../tools/gen_protos.py'), proto_dir, '@OUTDIR@'],
  depend_files: database_proto + files(
    proto_dir / 'arrow/flight/flight.proto',
    proto_dir / 'arrow/flight/sql.proto',
    proto_dir / 'grpc/health/v1/health.proto',
    proto_dir / 'grpc/reflection/v1/reflection.proto',
    proto_dir / 'grpc/reflection/v1alpha/reflection.proto',
  ),
)
install_data(database_proto, install_dir: get_option('datadir') / 'rustdb/proto/rustdb/v1')

protobuf_c_dep = dependency('libprotobuf-c')
protos_library = static_library('protos', protos,
  c_args: '-w',
  dependencies: protobuf_c_dep,
  gnu_symbol_visibility: 'hidden',
)
grpc_deps = [declare_dependency(link_with: protos_library, sources: protos[1]), protobuf_c_dep]
