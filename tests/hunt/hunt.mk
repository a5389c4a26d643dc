# Random SQL beside PostgreSQL (README.md). The top Makefile includes this file.

.PHONY: hunt hunt-spatial hunt-plants

hunt: deps-test deps-oracle ## random SQL under the sanitizers, beside PostgreSQL 15, for HUNT_SECONDS (600) from SEED (the time)
	$(CONFIGURE) $(BUILD)-asan $(ASAN_SETUP)
	$(NINJA) -C $(BUILD)-asan rustdb
	$(FIXED_ADDRESSES) tests/hunt/run.py $(BUILD)-asan/rustdb --seed $${SEED:-$$(date +%s)} \
	    --seconds $${HUNT_SECONDS:-600} --out $(BUILD)-asan/hunt

hunt-spatial: asan-short-programs ## spatial functions with extreme numbers under the sanitizers, for SPATIAL_SECONDS (120) from SEED (1)
	$(FIXED_ADDRESSES) tests/clients/spatial/extremes.py $(BUILD)-asan-short/rustdb --seed $${SEED:-1} --seconds $${SPATIAL_SECONDS:-120}

hunt-plants: deps-test deps-oracle ## put mended faults back, all or PLANTS, and hunt each for up to HUNT_SECONDS (300)
	tests/hunt/plant.py $(BUILD)-test/plants --seed $${SEED:-1} --seconds $${HUNT_SECONDS:-300} --jobs $(JOBS) $(addprefix --only ,$(PLANTS))
