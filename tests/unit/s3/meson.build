s3_tests = files('test_forms.c', 'test_service.c')
