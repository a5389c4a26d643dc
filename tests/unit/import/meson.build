import_tests = files('test_encodings.c', 'test_reading.c', 'test_tables.c', 'test_types.c')
import_test_helpers = files('outcome.c')
