boot_sources = files('boot.c')
