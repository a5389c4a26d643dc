# The benchmarks. The top Makefile includes this file; `make help-all` lists its targets.

.PHONY: bench bench-serving bench-features bench-bulk bench-history bench-replicas bench-shards bench-analytics \
        bench-large

# KEEP=dir keeps the loaded analytical data there, for profiles and the next run. TURNS=n is for REPORT.md.
KEPT_DATA = $(if $(KEEP),--keep "$(KEEP)")

# PG18=dir names an installation of PostgreSQL 18 that the user postgres can read. PG18=none does without.
PG18 ?= $(BUILD)/postgresql-18
PEER_18 = $(filter $(BUILD)/postgresql-18,$(PG18))
VECTOR_BENCH = bench/vectors.py $(BUILD) $(if $(filter none,$(PG18)),,--pgvector "$(abspath $(PG18))") $(KEPT_DATA)

$(BUILD)/postgresql-18:
	@command -v micromamba >/dev/null || { echo "PostgreSQL 18 is installed with micromamba, which is missing. Or set PG18 to its folder, or to none." >&2; exit 1; }
	micromamba create -q -y -p "$(abspath $@)" -c conda-forge postgresql=18 pgvector=0.8

bench: plugin deps-test $(PEER_18) ## beside PostgreSQL 15 and 18, SQLite and DuckDB, in turns, over two hours: bench/REPORT.md; BENCH="--quick" or "--only TEXT" for less
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/embedded bench/tpch_data
	$(if $(BENCH),,bench/transactions.py $(BUILD) --pg18 "$(PG18)")
	bench/bench.py $(BUILD) --pg18 "$(PG18)" $(if $(TURNS),--turns $(TURNS)) $(BENCH)
	$(if $(BENCH),,bench/large.py $(BUILD) $(KEPT_DATA) && bench/analytics.py $(BUILD) $(KEPT_DATA) && bench/bulk.py $(BUILD) && bench/cliffs.py $(BUILD))
	$(if $(BENCH),,bench/files.py $(BUILD) && $(VECTOR_BENCH))
	$(if $(BENCH),,bench/serving.py $(BUILD) && bench/features.py $(BUILD) && bench/history.py $(BUILD))
	$(if $(BENCH),,[ "$$(uname -m)" != x86_64 ] || $(MAKE) bench-sharing)
	$(if $(BENCH),,bench/replicas.py $(BUILD) && bench/shards.py $(BUILD) && bench/small.py $(BUILD) && PG18="$(PG18)" bench/moving.py $(BUILD))

.PHONY: bench-short
bench-short: all deps-test $(PEER_18) ## the headline ratios of it on less data, printed; sized for 15 minutes
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/embedded bench/tpch_data
	bench/transactions.py $(BUILD) --pg18 "$(PG18)" --turns 3 --only ""
	bench/bench.py $(BUILD) --pg18 "$(PG18)" --headlines $(BENCH)
	bench/analytics.py $(BUILD) $(KEPT_DATA) --size 0.2 --rounds 3 --headlines

.PHONY: bench-transactions
bench-transactions: all deps-test $(PEER_18) ## only pgbench, sysbench, the TPC-C mix and single-row writes of it, 5 minutes: bench/TRANSACTIONS.md
	@tools/install-deps.sh bench
	bench/transactions.py $(BUILD) --pg18 "$(PG18)" $(if $(TURNS),--turns $(TURNS)) $(BENCH)

.PHONY: bench-production
bench-production: all deps-test $(PEER_18) ## data ten times the pool on a slow disk, beside PostgreSQL 18, 7 minutes: bench/PRODUCTION.md
	@tools/install-deps.sh bench
	@mkdir -p $(BUILD)/bench
	$(CC) -O2 -Wall -D_GNU_SOURCE -o $(BUILD)/bench/slow_disk bench/slow_disk.c $$(pkg-config --cflags --libs fuse3)
	bench/production.py $(BUILD) --pg18 "$(PG18)" $(BENCH)

bench-serving: all deps-test ## only the protocols, monitoring and resources of it, 9 minutes: bench/SERVING.md
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/tpch_data
	bench/serving.py $(BUILD) $(BENCH)

bench-features: all deps-test ## only PL/pgSQL, triggers, jsonb, GIN, ICU and long values of it, 4 minutes: bench/FEATURES.md
	bench/features.py $(BUILD) $(BENCH)

bench-bulk: all deps-test ## only large changes and a queue under an old snapshot of it, 15 minutes: bench/BULK.md
	bench/bulk.py $(BUILD) $(BENCH)

bench-history: all deps-test ## only encryption, backup, feeds and projections of it, 10 minutes: bench/HISTORY.md
	bench/history.py $(BUILD) $(BENCH)

bench-replicas: plugin deps-test ## only the cluster of it, 6 minutes: bench/REPLICAS.md
	bench/replicas.py $(BUILD) $(BENCH)

bench-shards: plugin deps-test ## only the shards of it, 20 minutes: bench/SHARDS.md
	$(NINJA) -C $(BUILD) bench/tpch_data
	bench/shards.py $(BUILD) $(BENCH)

.PHONY: bench-vectors
bench-vectors: all deps-test $(PEER_18) ## vector indexes beside pgvector and Faiss, 30 minutes: bench/VECTORS.md
	@tools/install-deps.sh bench
	$(VECTOR_BENCH) $(BENCH)

.PHONY: bench-vector-forms
bench-vector-forms: all deps-test $(PEER_18) ## the ways to write a vector search, beside pgvector, 3 minutes: bench/VECTOR_FORMS.md
	@tools/install-deps.sh bench
	bench/vector_forms.py $(BUILD) --pgvector "$(abspath $(PG18))" $(KEPT_DATA) $(BENCH)

.PHONY: bench-small
bench-small: all deps-test ## only the start, copies and size of small databases of it, 4 minutes: bench/SMALL.md
	@tools/install-deps.sh bench
	bench/small.py $(BUILD) $(BENCH)

.PHONY: bench-moving
bench-moving: all deps-test $(PEER_18) ## only subscribing and `rustdb migrate` of it, beside PostgreSQL 18: bench/MOVING.md
	@tools/install-deps.sh bench
	PG18="$(PG18)" bench/moving.py $(BUILD) $(BENCH)

bench-analytics: all deps-test ## only the queries beside DuckDB of it, 15 to 60 minutes: bench/ANALYTICS.md
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/tpch_data
	bench/analytics.py $(BUILD) $(KEPT_DATA) $(BENCH)

.PHONY: bench-cliffs
bench-cliffs: all deps-test ## only frozen rows beyond the pool, many partitions and single kernels of it, 3 minutes: bench/CLIFFS.md
	bench/cliffs.py $(BUILD) $(BENCH)

.PHONY: bench-files
bench-files: all deps-test ## only Parquet files beside DuckDB of it, 3 minutes: bench/FILES.md
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/tpch_data
	bench/files.py $(BUILD) $(BENCH)

.PHONY: bench-python
bench-python: all deps-test ## the Python package beside sqlite3 and DuckDB, 2 minutes: bench/PYTHON.md
	$(NINJA) -C $(BUILD) rustdb_core.abi3.so
	bench/python.py $(BUILD) $(BENCH)

.PHONY: bench-estimates
bench-estimates: all deps-test ## the same queries with all estimates 10 to 1,000 times too low and too high: bench/ESTIMATES.md
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/tpch_data
	bench/estimates.py $(BUILD) $(KEPT_DATA) $(BENCH)

bench-large: all deps-test ## only TPC-H at scale 10 with a pool of 2 GB of it, 12 minutes: bench/LARGE.md
	@tools/install-deps.sh bench
	$(NINJA) -C $(BUILD) bench/tpch_data
	bench/large.py $(BUILD) $(KEPT_DATA) $(BENCH)

# A Valgrind tool is a static program at a fixed address, in a folder with the core's library. This one is for x86-64.
SHARING = $(BUILD)/bench/sharing
.PHONY: bench-sharing
bench-sharing: all deps-test ## writes to shared cache lines, and the CPU time of background threads, 1 minute: bench/SHARING.md
	@tools/install-deps.sh bench
	meson compile -C $(BUILD) rustdb:shared_library
	@mkdir -p $(SHARING)
	ln -sf "$$(pkg-config --variable=prefix valgrind)/libexec/valgrind/vgpreload_core-amd64-linux.so" $(SHARING)
	$(CC) -O2 -Wall -fno-stack-protector -fno-builtin -fno-pie -static -nostdlib -u _start -o $(SHARING)/counter-amd64-linux \
	    -Wl,-Ttext-segment=$$(pkg-config --variable=valt_load_address valgrind) bench/sharing/counter.c $$(pkg-config --cflags --libs valgrind)
	$(CC) -O2 -Wall -Iinclude $$(pkg-config --cflags valgrind) -o $(SHARING)/sessions bench/sharing/sessions.c \
	    -L$(BUILD) -lrustdb -Wl,-rpath,$(abspath $(BUILD))
	bench/sharing.py $(BUILD)
