access_tests = files(
  'test_btree.c',
  'test_btree_crash.c',
  'test_btree_node.c',
  'test_btree_ops.c',
  'test_btree_shared.c',
  'test_btree_threads.c',
  'test_column.c',
  'test_column_format.c',
  'test_entry_list.c',
  'test_heap_page.c',
  'test_heap_scan.c',
  'test_heap_store.c',
  'test_key_filter.c',
)
access_test_helpers = files(
  'btree_model.c',
  'heap_model.c',
)
