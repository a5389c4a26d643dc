# The benchmarks. The top Makefile includes this file; `make help-all` lists its targets.

.PHONY: bench bench-serving bench-features bench-bulk bench-history bench-replicas bench-shards bench-analytics \
        bench-large

# They measure $(PRODUCTS). This builds further programs, and copies them to where they load that folder's library.
beside_products = $(NINJA) -C $(BUILD) $(1) $(if $(OPTIMIZED),&& cd $(BUILD) && cp --parents $(1) optimized)

# KEEP=dir keeps the loaded analytical data there, for profiles and the next run. TURNS=n is for REPORT.md.
KEPT_DATA = $(if $(KEEP),--keep "$(KEEP)")

# PG18=dir names an installation of PostgreSQL 18 that the user postgres can read. PG18=none does without.
PG18 ?= $(BUILD)/postgresql-18
PEER_18 = $(filter $(BUILD)/postgresql-18,$(PG18))
VECTOR_BENCH = bench/vectors.py $(PRODUCTS) $(if $(filter none,$(PG18)),,--pgvector "$(abspath $(PG18))") $(KEPT_DATA)

$(BUILD)/postgresql-18:
	@command -v micromamba >/dev/null || { echo "PostgreSQL 18 is installed with micromamba, which is missing. Or set PG18 to its folder, or to none." >&2; exit 1; }
	micromamba create -q -y -p "$(abspath $@)" -c conda-forge postgresql=18 pgvector=0.8

bench: plugin optimized deps-test $(PEER_18) ## beside PostgreSQL 15 and 18, SQLite and DuckDB, in turns, over two hours: bench/reports/REPORT.md; BENCH="--quick" or "--only TEXT" for less
	@tools/install-deps.sh bench
	$(call beside_products,bench/embedded bench/tpch_data)
	$(if $(BENCH),,bench/transactions.py $(PRODUCTS) --pg18 "$(PG18)")
	bench/bench.py $(PRODUCTS) --pg18 "$(PG18)" $(if $(TURNS),--turns $(TURNS)) $(BENCH)
	$(if $(BENCH),,bench/large.py $(PRODUCTS) $(KEPT_DATA) && bench/analytics.py $(PRODUCTS) $(KEPT_DATA) && bench/bulk.py $(PRODUCTS) && bench/cliffs.py $(PRODUCTS))
	$(if $(BENCH),,bench/files.py $(PRODUCTS) && $(VECTOR_BENCH))
	$(if $(BENCH),,bench/serving.py $(PRODUCTS) && bench/features.py $(PRODUCTS) && bench/history.py $(PRODUCTS))
	$(if $(BENCH),,[ "$$(uname -m)" != x86_64 ] || $(MAKE) bench-sharing)
	$(if $(BENCH),,bench/replicas.py $(PRODUCTS) && bench/shards.py $(PRODUCTS) && bench/small.py $(PRODUCTS) && PG18="$(PG18)" bench/moving.py $(PRODUCTS))

.PHONY: bench-short
bench-short: optimized deps-test $(PEER_18) ## the headline ratios of it on less data, printed; sized for 15 minutes
	@tools/install-deps.sh bench
	$(call beside_products,bench/embedded bench/tpch_data)
	bench/transactions.py $(PRODUCTS) --pg18 "$(PG18)" --turns 3 --only ""
	bench/bench.py $(PRODUCTS) --pg18 "$(PG18)" --headlines $(BENCH)
	bench/analytics.py $(PRODUCTS) $(KEPT_DATA) --size 0.2 --rounds 3 --headlines

.PHONY: bench-transactions
bench-transactions: optimized deps-test $(PEER_18) ## only pgbench, sysbench, the TPC-C mix and single-row writes of it, 5 minutes: bench/reports/TRANSACTIONS.md
	@tools/install-deps.sh bench
	bench/transactions.py $(PRODUCTS) --pg18 "$(PG18)" $(if $(TURNS),--turns $(TURNS)) $(BENCH)

build_slow_disk = mkdir -p $(1)/bench && \
    $(CC) -O2 -Wall -D_GNU_SOURCE -o $(1)/bench/slow_disk bench/harness/slow_disk.c $$(pkg-config --cflags --libs fuse3)

.PHONY: bench-production
bench-production: optimized deps-test $(PEER_18) ## data ten times the pool on a slow disk, beside PostgreSQL 18, 7 minutes: bench/reports/PRODUCTION.md
	@tools/install-deps.sh bench
	$(call build_slow_disk,$(PRODUCTS))
	bench/production.py $(PRODUCTS) --pg18 "$(PG18)" $(BENCH)

.PHONY: bench-schemas
bench-schemas: optimized deps-test $(PEER_18) ## size, WAL and CPU time of applications' tables, beside PostgreSQL 18, 10 minutes: bench/reports/SCHEMAS.md
	bench/schemas/run.py $(PRODUCTS) --pg18 "$(PG18)" $(KEPT_DATA) $(BENCH)

.PHONY: bench-plans
bench-plans: optimized deps-test $(PEER_18) ## 2,000 generated queries of ORMs and GraphQL servers, beside PostgreSQL 18, 5 minutes: bench/reports/PLANS.md
	bench/plans/run.py $(PRODUCTS) --pg18 "$(PG18)" $(KEPT_DATA) $(BENCH)

.PHONY: bench-apps
bench-apps: optimized deps-test deps-oracle $(PEER_18) ## the requests of thirteen real programs, beside PostgreSQL 18, 15 minutes: bench/reports/APPS.md
	@tools/install-deps.sh bench-apps
	bench/apps/run.py $(PRODUCTS) --pg18 "$(PG18)" $(KEPT_DATA) $(BENCH)

bench-serving: optimized deps-test ## only the protocols, monitoring and resources of it, 9 minutes: bench/reports/SERVING.md
	@tools/install-deps.sh bench
	$(call beside_products,bench/tpch_data)
	bench/serving.py $(PRODUCTS) $(BENCH)

bench-features: optimized deps-test ## only PL/pgSQL, triggers, jsonb, GIN, ICU and long values of it, 4 minutes: bench/reports/FEATURES.md
	bench/features.py $(PRODUCTS) $(BENCH)

bench-bulk: optimized deps-test ## only large changes and a queue under an old snapshot of it, 15 minutes: bench/reports/BULK.md
	bench/bulk.py $(PRODUCTS) $(BENCH)

bench-history: optimized deps-test ## only encryption, backup, feeds and projections of it, 10 minutes: bench/reports/HISTORY.md
	bench/history.py $(PRODUCTS) $(BENCH)

bench-replicas: plugin optimized deps-test ## only the cluster of it, 6 minutes: bench/reports/REPLICAS.md
	bench/replicas.py $(PRODUCTS) $(BENCH)

bench-shards: plugin optimized deps-test ## only the shards of it, 20 minutes: bench/reports/SHARDS.md
	$(call beside_products,bench/tpch_data)
	bench/shards.py $(PRODUCTS) $(BENCH)

.PHONY: bench-vectors
bench-vectors: optimized deps-test $(PEER_18) ## vector indexes beside pgvector and Faiss, 30 minutes: bench/reports/VECTORS.md
	@tools/install-deps.sh bench
	$(VECTOR_BENCH) $(BENCH)

.PHONY: bench-vector-forms
bench-vector-forms: optimized deps-test $(PEER_18) ## the ways to write a vector search, beside pgvector, 3 minutes: bench/reports/VECTOR_FORMS.md
	@tools/install-deps.sh bench
	bench/vector_forms.py $(PRODUCTS) --pgvector "$(abspath $(PG18))" $(KEPT_DATA) $(BENCH)

.PHONY: bench-foreign
bench-foreign: optimized deps-test $(PEER_18) ## postgres_fdw beside PostgreSQL's, 3 minutes: bench/reports/FOREIGN.md
	bench/foreign.py $(PRODUCTS) --postgresql "$(abspath $(PG18))" $(BENCH)

.PHONY: bench-spatial
bench-spatial: optimized deps-test ## spatial searches, joins and indexes, beside PostGIS, 30 minutes: bench/reports/SPATIAL.md
	@tools/install-deps.sh bench
	bench/spatial.py $(PRODUCTS) $(BENCH)

.PHONY: bench-small
bench-small: optimized deps-test ## only the start, copies and size of small databases of it, 4 minutes: bench/reports/SMALL.md
	@tools/install-deps.sh bench
	bench/small.py $(PRODUCTS) $(BENCH)

.PHONY: bench-moving
bench-moving: optimized deps-test $(PEER_18) ## only subscribing and `rustdb migrate` of it, beside PostgreSQL 18: bench/reports/MOVING.md
	@tools/install-deps.sh bench
	PG18="$(PG18)" bench/moving.py $(PRODUCTS) $(BENCH)

bench-analytics: optimized deps-test ## only the queries beside DuckDB of it, 15 to 60 minutes: bench/reports/ANALYTICS.md
	@tools/install-deps.sh bench
	$(call beside_products,bench/tpch_data)
	bench/analytics.py $(PRODUCTS) $(KEPT_DATA) $(BENCH)

.PHONY: bench-cliffs
bench-cliffs: optimized deps-test ## only frozen rows beyond the pool, many partitions and single kernels of it, 3 minutes: bench/reports/CLIFFS.md
	bench/cliffs.py $(PRODUCTS) $(BENCH)

.PHONY: bench-files
bench-files: optimized deps-test ## only Parquet files beside DuckDB of it, 3 minutes: bench/reports/FILES.md
	@tools/install-deps.sh bench
	$(call beside_products,bench/tpch_data)
	bench/files.py $(PRODUCTS) $(BENCH)

.PHONY: bench-python
bench-python: optimized deps-test ## the Python package beside sqlite3 and DuckDB, 2 minutes: bench/reports/PYTHON.md
	$(call beside_products,rustdb_core.abi3.so)
	bench/python.py $(PRODUCTS) $(BENCH)

.PHONY: bench-estimates
bench-estimates: optimized deps-test ## the same queries with all estimates 10 to 1,000 times too low and too high: bench/reports/ESTIMATES.md
	@tools/install-deps.sh bench
	$(call beside_products,bench/tpch_data)
	bench/estimates.py $(PRODUCTS) $(KEPT_DATA) $(BENCH)

bench-large: optimized deps-test ## only TPC-H at scale 10 with a pool of 2 GB of it, 12 minutes: bench/reports/LARGE.md
	@tools/install-deps.sh bench
	$(call beside_products,bench/tpch_data)
	bench/large.py $(PRODUCTS) $(KEPT_DATA) $(BENCH)

# A Valgrind tool is a static program at a fixed address, in a folder with the core's library. This one is for x86-64.
SHARING = $(PRODUCTS)/bench/sharing
.PHONY: bench-sharing
bench-sharing: optimized deps-test ## writes to shared cache lines, and the CPU time of background threads, 1 minute: bench/reports/SHARING.md
	@tools/install-deps.sh bench
	@mkdir -p $(SHARING)
	ln -sf "$$(pkg-config --variable=prefix valgrind)/libexec/valgrind/vgpreload_core-amd64-linux.so" $(SHARING)
	$(CC) -O2 -Wall -fno-stack-protector -fno-builtin -fno-pie -static -nostdlib -u _start -o $(SHARING)/counter-amd64-linux \
	    -Wl,-Ttext-segment=$$(pkg-config --variable=valt_load_address valgrind) bench/sharing/counter.c $$(pkg-config --cflags --libs valgrind)
	$(CC) -O2 -Wall -Iinclude $$(pkg-config --cflags valgrind) -o $(SHARING)/sessions bench/sharing/sessions.c \
	    -L$(PRODUCTS) -lrustdb -Wl,-rpath,$(abspath $(PRODUCTS))
	bench/sharing.py $(PRODUCTS)

# Both are quick builds, so that a gain from the profile cannot hide a loss in the code.
.PHONY: bench-release
bench-release: all deps-test ## transactions, scans, a rollback and vector searches beside the last release; fails at a loss of over a tenth
	@tools/install-deps.sh bench
	$(call build_release,$(LAST_RELEASE),$(BUILD)-previous/measured,-Doptimization=2)
	bench/before.py $(BUILD)/rustdb $(BUILD)-previous/measured/rustdb --check $(BENCH)

.PHONY: bench-placement
bench-placement: all plugin deps-test ## CPU time of 3 and 5 nodes with spread databases, beside the last release, 5 minutes: bench/reports/PLACEMENT.md
	$(call build_release,$(LAST_RELEASE),$(BUILD)/release,-Doptimization=2)
	bench/placement.py $(BUILD) $(BENCH)
