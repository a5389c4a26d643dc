cluster_sources = files(
  'manager/manager.c',
  'manager/orders.c',
  'manager/plan.c',
  'manager/requests.c',
  'manager/survey.c',
  'node/directory.c',
  'node/member.c',
  'node/node.c',
  'node/replica.c',
  'node/report.c',
  'node/report_format.c',
  'node/switchover.c',
  'node/tenure.c',
  'route/balance.c',
  'route/route.c',
)
cluster_args = ['-DRDB_VERSION="@0@"'.format(meson.project_version())]
