base_tests = files(
  'test_binary_heap.c',
  'test_map.c',
  'test_mem.c',
  'test_metrics.c',
  'test_minmax.c',
  'test_processor.c',
  'test_schedule.c',
  'test_shared_block.c',
  'test_sort.c',
  'test_status.c',
  'test_str.c',
  'test_varint.c',
)
