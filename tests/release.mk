# `make release-check`, and the steps that only it has. The top Makefile includes this file.
# A step should take at most about 15 minutes on two cores, so that little is lost when the check is interrupted.

.PHONY: release-check litmus arm64 arm64-build arm64-packages arm64-sql arm64-mixed

litmus: ## the lock-free protocols against Arm's memory model, with herd7
	tests/litmus/run.py $(BUILD)-litmus

# The build for arm64 runs under qemu, at -O2 as it is released.
ARM64 := $(BUILD)-aarch64
ARM64_STEPS := arm64-build arm64-packages $(QUARTERS:%=arm64-unit-%) arm64-sql arm64-mixed

arm64: $(ARM64_STEPS) ## on x86-64: the unit and SQL tests of the build for arm64, its packages, and data that moves between the two

arm64-build: deps-test
	$(MAKE) --no-print-directory ARCH=arm64 plugin

arm64-packages:
	$(MAKE) --no-print-directory ARCH=arm64 python-package node-package

arm64-unit-%: arm64-build
	@$(RUN_TESTS) $(ARM64) --part $*/4 $(TEST_ARGS) --suite unit --timeout-multiplier 10

arm64-sql: arm64-packages
	tests/lib/test_arm64.py $(BUILD) $(ARM64) sql

arm64-mixed: arm64-packages plugin deps-oracle
	tests/lib/test_arm64.py $(BUILD) $(ARM64)

GEOS_STEPS := geos-3.11 geos-3.13 geos-newest

.PHONY: geos-versions wheel-neighbours
geos-versions: $(GEOS_STEPS) ## the limits of spatial calls with GEOS 3.11, 3.13 and the newest in conda-forge; FAILED_CALLS (10000) in each test of leaks

geos-%: all
	FAILED_CALLS=$(or $(FAILED_CALLS),10000) tests/wire/other_geos.py $(BUILD) $*

wheel-neighbours: ## as root: the wheel beside numpy, pyarrow, shapely and pyproj, under conda and on Debian 13
	@tools/install-deps.sh distros
	$(MAKE) --no-print-directory OPTIMIZE=no python-package
	tests/lib/test_wheel_neighbours.py $(BUILD) "$$(ls -t $(DIST)/*_$(MACHINE).whl | head -n 1)"

# The lengths of the long runs, unless the environment has others. The variables without a value narrow a step.
SHORT_FORMS := HUNT_SECONDS=600 FUZZ_SECONDS=20 SQLSMITH_SECONDS=120 SOAK_SECONDS=60 REPLAY_SECONDS=60 CRASH_SECONDS=30 \
    KILL_ROUNDS=10 SUBSCRIBER_KILLS=20 RESTORES=10 DAMAGE_ROUNDS=30 MIX_ROUNDS=100 READER_SECONDS=120 HISTORY_ROUNDS=3 CLUSTER_MINUTES=2 \
    FAILED_CALLS=1000 LIBRARY_CALLS=10000 CLUSTER_RUNS=500 SHARD_ROUNDS=5 SHARD_MINUTES=2 \
    GROWTH_MINUTES=2 PAST_ROUNDS=5 PROJECTION_QUERIES=100 \
    FUZZERS= MODULES= TESTS= BENCH= OPTIMIZE= CONSOLE= CORPUS=
given_or_short = '$(word 1,$(1))=$(or $($(word 1,$(1))),$(word 2,$(1)))'

RELEASE_STEPS := $(QUARTERS:%=lint-all-%) warnings test-longest plugin bench-release optimized-tests $(CLIENT_STEPS) oracle $(ASAN_STEPS) hunt hunt-spatial \
    $(GEOS_STEPS) wheel-neighbours library-leaks \
    $(HOSTILE_STEPS) $(TSAN_STEPS) clang fuzzers fuzz sqlsmith soak replay crash-encrypted kill kill-copies kill-subscribers \
    kill-changes subscriber moves restores damage mixed-pages long-reader history past projections cluster-failover cluster-history \
    test-via-follower test-placed cluster-sim cluster-soak growth-soak database-restores cluster-plants \
    $(SHARD_TEST_STEPS) shard-answers shard-sql shard-history shard-soak \
    shard-plants metrics-week corpus coverage litmus $(if $(filter x86_64,$(MACHINE)),$(ARM64_STEPS))

.PHONY: optimized-tests
optimized-tests: plugin optimized deps-test ## the SQL and isolation tests on the optimised program and libraries
	tests/sql/run.py $(PRODUCTS)/rustdb
	tests/isolation/run.py $(PRODUCTS)/rustdb
	tests/sql/run.py $(PRODUCTS)/librustdb.so --every 4
	$(CC) -D_GNU_SOURCE -Iinclude -o $(PRODUCTS)/test_static tests/lib/test_library.c $(PRODUCTS)/librustdb.a -lm -pthread \
	    $$(pkg-config --libs cmocka $$(pkg-config --print-requires-private $(BUILD)/meson-private/rustdb.pc))
	$(PRODUCTS)/test_static

release-check: ## what a release needs beyond CI; resumes where it has stopped; MINUTES=n begins no step after that time, STEPS picks some
	@tools/release_check.py $(if $(MINUTES),--minutes '$(MINUTES)') --only '$(STEPS)' \
	    $(foreach form,$(SHORT_FORMS),$(call given_or_short,$(subst =, ,$(form)))) $(RELEASE_STEPS)
