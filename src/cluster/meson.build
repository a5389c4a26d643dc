cluster_sources = files(
  'manager/manager.c',
  'manager/orders.c',
  'manager/plan.c',
  'manager/requests.c',
  'manager/survey.c',
)
