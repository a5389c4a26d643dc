# Real clients and applications. The top Makefile includes this file.

.PHONY: clients clients-drivers clients-applications clients-storage clients-packages clients-spatial clients-operators

CLIENT_STEPS := $(RELEASES:%=upgrade-from-%) clients-drivers clients-applications clients-storage clients-packages \
    clients-spatial clients-operators
clients: $(CLIENT_STEPS)

$(CLIENT_STEPS): plugin deps-test deps-oracle

# Release 0.4, the last one whose indexes lack the corrections of format 6.
LAST_WITH_EARLIER_KEYS := ba6d4697
# It must pass the test of its compatibility level too.
RELEASE_0_5 := d39cd759
# Release 0.6, the last one that compares the texts inside records and jsonb by their bytes.
LAST_WITH_EARLIER_NESTED_KEYS := 9611c84cf

upgrade-from-%:
	$(call build_release,$*,$(BUILD)-previous/$*,$(OLD_NODE_SETUP))
	tests/clients/rolling_upgrade.py $(BUILD)-previous/$*/rustdb $(BUILD)/rustdb
	$(if $(filter $*,$(LAST_WITH_EARLIER_KEYS)),tests/clients/earlier_keys.py $(BUILD)-previous/$*/rustdb $(BUILD)/rustdb)
	$(if $(filter $*,$(LAST_WITH_EARLIER_NESTED_KEYS)),tests/clients/earlier_nested_keys.py $(BUILD)-previous/$*/rustdb $(BUILD)/rustdb)
	$(if $(filter $*,$(RELEASE_0_5)),/usr/bin/python3 tests/wire/test_level_0_5.py $(BUILD)-previous/$*/rustdb)

clients-drivers:
	@tools/install-deps.sh applications
	tests/clients/run.py $(BUILD)/rustdb --node $(BUILD)/node
	tests/clients/versions.py $(BUILD)/rustdb
	tests/clients/drivers_manual.py $(BUILD)/rustdb $(BUILD)/node
	tests/clients/pools_manual.py $(BUILD)/rustdb $(BUILD)/node
	tests/clients/cluster_pools/run.py $(BUILD)/rustdb $(BUILD)/node $(BUILD)/cluster-pools

clients-applications:
	@tools/install-deps.sh applications
	tests/clients/applications/run.py $(BUILD)/rustdb $(BUILD)/applications

clients-spatial:
	@tools/install-deps.sh spatial
	tools/oracle.sh tests/clients/spatial/calls.py $(BUILD)/rustdb
	tests/clients/spatial/programs.py $(BUILD)/rustdb $(BUILD)/applications

clients-operators:
	@tools/install-deps.sh operators
	tests/clients/operators/run.py $(BUILD)/rustdb

clients-storage:
	$(NINJA) -C $(BUILD) library tests/s3_test_service
	tests/clients/s3_readers.py $(BUILD)
	tests/clients/object_storage.py $(BUILD)

clients-packages:
	@tools/install-deps.sh applications
	$(NINJA) -C $(BUILD) library rustdb_core.abi3.so
	tests/lib/test_dist.py $(BUILD) all
	tests/clients/python_dialect.py $(BUILD)
