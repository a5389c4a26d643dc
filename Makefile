# A thin layer over Meson and Ninja: `make help` lists what there is.
#
# BUILD=dir puts the build directories elsewhere (dir, dir-test, dir-asan, ...); JOBS=n bounds the parallel work.
# CONSOLE=no builds without the web console, and so without Node and npm.
# ARCH=arm64 makes the archive, the packages for Python and Node, and the image for that processor.
# OPTIMIZE=no packages and measures the quick build, without link-time and profile-guided optimisation.

BUILD ?= build
JOBS  ?= $(shell nproc)
DATA  ?= data

# A cross build has the folders of the native one, with the suffix $(CROSS).
MACHINE := $(shell uname -m)
ARCH    := $(MACHINE)# Only an argument of make changes it: conda and others set this name in the environment.
CROSS   := $(addprefix -,$(filter-out $(MACHINE),$(patsubst arm64,aarch64,$(patsubst amd64,x86_64,$(ARCH)))))
CROSS_GOALS := all plugin optimized dist python-package node-package image
ifneq ($(CROSS),)
ifneq ($(CROSS),-aarch64)
$(error ARCH=$(ARCH) cannot be built on $(MACHINE): the only cross build is ARCH=arm64)
else ifneq ($(filter-out $(CROSS_GOALS),$(MAKECMDGOALS)),)
$(error On $(MACHINE), ARCH=$(ARCH) works only for these targets: $(CROSS_GOALS))
endif
export GOARCH := arm64
export PLUGIN_CC := aarch64-linux-gnu-gcc
endif

# The quick build, and the folder with the program and the libraries that are packaged and measured.
QUICK    := $(BUILD)$(CROSS)
PRODUCTS := $(QUICK)$(if $(filter no,$(OPTIMIZE)),,/optimized)
OPTIMIZED := $(filter-out $(QUICK),$(PRODUCTS))

# Where `make install` installs. The system's prefixes get the directory for libraries that the dynamic linker searches.
PREFIX ?= /usr/local
absolute = $(shell realpath -ms "$(patsubst ~/%,$(HOME)/%,$(1))")
LIBDIR ?= lib$(if $(filter /usr /usr/local,$(call absolute,$(PREFIX))),$(addprefix /,$(shell cc -print-multiarch 2>/dev/null)))
# Warnings must neither stop nor slow a user's build. The test builds and `make warnings` look for them.
RELEASE_SETUP = "-Dprefix=$(call absolute,$(PREFIX))" "-Dlibdir=$(LIBDIR)" -Dc_args=-g1 -Dwerror=false -Dwarning_level=0 $(CONSOLE_SETUP)
# Test builds link the engine into more than a hundred programs, which takes minutes with the default linker.
FAST_LINK    := -Dc_link_args=-fuse-ld=mold
TEST_SETUP    = -Doptimization=1 -Dc_args=-g1 -Dslow_checks=enabled $(FAST_LINK) $(CONSOLE_SETUP)

# The web console is built once, and each build directory embeds the same bundle.
CONSOLE ?= yes
CONSOLE_DIR   := $(BUILD)-console
WITH_CONSOLE  := $(if $(filter no,$(CONSOLE)),,console)
CONSOLE_SETUP := "-Dconsole=$(if $(WITH_CONSOLE),$(call absolute,$(CONSOLE_DIR)))"
NODE_MODULES  := web/node_modules/.package-lock.json

# So is the Raft plug-in, which needs Go. $(call with_plugin,DIR) puts it beside the programs of that build directory.
PLUGIN_DIR := $(BUILD)-raft$(CROSS)
with_plugin = tools/install-deps.sh plugin && tools/raft_plugin.sh build $(PLUGIN_DIR) $(1)

# Meson uses ccache where it is installed. These let it take precompiled headers, and a miss then costs no extra pass.
export CCACHE_SLOPPINESS := pch_defines,time_macros
export CCACHE_DEPEND := 1

# Where test scripts find the modules that they share. tools/run_tests.py and tools/oracle.sh set the same.
export PYTHONPATH := $(CURDIR)/tests/support:$(CURDIR)/tools$(if $(PYTHONPATH),:$(PYTHONPATH))

NINJA     := ninja -j$(JOBS)
MESON     := $(firstword $(wildcard /usr/bin/meson) meson)
CONFIGURE := tools/configure.sh
RUN_TESTS := tools/run_tests.py
TEST_ARGS  = --num-processes $(JOBS)
# Tests of the server wait for about half of their time.
WAITING_TEST_ARGS = --num-processes $$(($(JOBS) + 2))
SANITIZED_TEST_ARGS = $(TEST_ARGS) --suite unit --timeout-multiplier 5

# Test builds are -O1: enough to be fast, little enough for exact stack traces, which need no more than the line tables of -g1.
ASAN_SETUP := -Doptimization=1 -Dc_args=-g1 -Db_sanitize=address,undefined $(FAST_LINK)
TSAN_SETUP := -Doptimization=1 -Dc_args=-g1 -Db_sanitize=thread $(FAST_LINK)
# What compiles fastest, for programs that run little.
O0_SETUP := -Doptimization=0 -Dc_args=-g1 $(FAST_LINK)

# The commits of the releases from which a running cluster is upgraded, newest first.
RELEASES := 9611c84cf d39cd759 ba6d4697 3061e359 2bcce3b2
LAST_RELEASE := $(firstword $(RELEASES))
# A commit in which clang-tidy has passed all files, with the present .clang-tidy.
LINTED_AT := 9611c84cf
# $(call build_release,COMMIT,DIR,SETUP). The script caches whole builds.
build_release = CCACHE_DISABLE=1 JOBS=$(JOBS) PLUGIN_DIR=$(PLUGIN_DIR) tools/build_release.sh $(1) $(2) -Ddebug=false -Dc_args=-w $(3)
OLD_NODE_SETUP := -Doptimization=0 -Dslow_checks=enabled $(FAST_LINK)

# Long targets are made of steps, which `make release-check` records one by one.
QUARTERS := 1 2 3 4

# The sanitizers of these compilers cannot place their shadow in a very random address space (vm.mmap_rnd_bits 32).
FIXED_ADDRESSES := $(shell setarch -R true 2>/dev/null && echo setarch -R)

.NOTPARALLEL:
.PHONY: all console plugin optimized install deb dist python-package node-package image distros help help-all deps deps-test deps-oracle run cluster configure-test build-tests check test \
        test-all test-rest test-long test-longest hostile ci-more warnings asan-programs asan-short-programs asan-short asan clang previous-release clients format lint lint-new lint-all docs clean

all: deps $(WITH_CONSOLE) ## build the program: build/rustdb
	$(if $(CROSS),tools/install-deps.sh cross && tools/package/sysroot.py $(QUICK))
	$(CONFIGURE) $(QUICK) $(if $(CROSS),--cross-file $(QUICK)/cross.ini) $(RELEASE_SETUP)
	$(NINJA) -C $(QUICK) rustdb

console: $(CONSOLE_DIR)/console_bundle.h ### build the bundle of the web console: build-console/

$(CONSOLE_DIR)/console_bundle.h: $(NODE_MODULES) web/build.js web/tsconfig.json $(shell find web/src)
	node web/build.js $(CONSOLE_DIR)

$(NODE_MODULES): web/package.json web/package-lock.json
	@tools/install-deps.sh console
	cd web && npm ci --include=dev --no-audit --no-fund

plugin: all ## build the plug-in that the nodes of a cluster need: build/rustdb-raft.so
	@$(call with_plugin,$(QUICK))

install: all $(if $(wildcard $(BUILD)/rustdb-raft.so),plugin) ## install program, library, man page, completion, and the plug-in if it is built, below PREFIX (/usr/local), within DESTDIR
	$(NINJA) -C $(BUILD) installed
	$(MESON) install -C $(BUILD) --no-rebuild $(if $(DESTDIR),--destdir "$(call absolute,$(DESTDIR))")
	@test -n "$(DESTDIR)" || test "$$(id -u)" != 0 || /sbin/ldconfig # so that programs find the library

optimized: all ### build the program and the libraries with link-time and profile-guided optimisation: build/optimized/
	$(NINJA) -C $(QUICK) library
	$(if $(OPTIMIZED),tools/package/optimize.py $(QUICK) $(JOBS))

deb: plugin optimized ## build a Debian package: build/rustdb_VERSION_ARCH.deb
	@tools/install-deps.sh deb
	$(NINJA) -C $(BUILD) installed
	@tools/package/build-deb.sh $(BUILD) $(BUILD) $(OPTIMIZED)

DIST := $(BUILD)/dist

dist: plugin optimized ## build an archive that runs on any Linux with glibc 2.34: build/dist/rustdb-VERSION-linux-ARCH.tar.gz
	@tools/install-deps.sh dist
	$(NINJA) -C $(QUICK) rustdb_core.abi3.so
	@tools/package/dist.py $(if $(OPTIMIZED),optimized,archive) $(QUICK) $(DIST)

python-package: dist ### build the package for Python: build/dist/rustdb-VERSION-*.whl
	@tools/package/dist.py python $(DIST)/rustdb$(CROSS) $(DIST)

node-package: dist ### build the package for Node: build/dist/rustdb-VERSION.tgz
	@tools/package/dist.py node $(DIST)/rustdb$(CROSS) $(DIST)

image: dist ## build the container image IMAGE (rustdb) on BASE (Debian 13), with docker, podman or buildah
	@tools/package/build-image.sh $(DIST)/rustdb$(CROSS) $(or $(IMAGE),rustdb$(CROSS)) $(BASE)

newest_archive = "$$(ls -t $(DIST)/*-linux-$(1).tar.gz | head -n 1)"

distros: dist ### as root: the archive, make run and make test in minimal roots of Debian's releases, or of SUITES
	@tools/install-deps.sh distros
	JOBS=$(JOBS) tools/distros.sh $(BUILD)-distros $(call newest_archive,$(MACHINE)) $(SUITES)

# `make help` shows the descriptions behind two hashes in this file. Those behind three are left to `make help-all`.
HASH := \#
list_targets = sed -n 's/^\([a-z][a-z-]*\):[^$(HASH)]*$(1) \(.*\)/  make \1\t\2/p' $(2) | expand -t 26

help:
	@$(call list_targets,##,Makefile)

help-all: ## list all targets: also the single steps of CI, the long runs and the benchmarks
	@$(call list_targets,###*,$(MAKEFILE_LIST))

deps:
	@tools/install-deps.sh

deps-test:
	@tools/install-deps.sh test

# PostgreSQL's server, to compare with, and for pgbench. A build and `make test` do without it.
deps-oracle:
	@tools/install-deps.sh oracle

test-long test-longest kill long-reader: deps-oracle

run: all ## build, start the server on data/, open the shell on it
	@tools/run.sh $(BUILD)/rustdb $(DATA)

cluster: plugin ## build, start three nodes on data-cluster/, open the shell on the first
	@tools/cluster.sh $(BUILD)/rustdb $(DATA)-cluster

configure-test: deps-test $(WITH_CONSOLE)
	@$(CONFIGURE) $(BUILD)-test $(TEST_SETUP)

build-tests: configure-test
	$(NINJA) -C $(BUILD)-test
	@$(call with_plugin,$(BUILD)-test)

check: configure-test ## build and run one test: T=test_pool, T=wire/test_http, T=FILE.slt or T=FILE.spec; CASE=TEXT picks its cases
	@$(call with_plugin,$(BUILD)-test)
	@JOBS=$(JOBS) RDB_CASE="$(CASE)" tools/check.py $(BUILD)-test "$(T)"

test: build-tests ## build with slow checks and run the short tests of every part
	@$(RUN_TESTS) $(BUILD)-test --short $(WAITING_TEST_ARGS)

test-all: test test-rest ## and all others: long scripts, the browser, the package, random comparisons, rare conditions

previous-release: deps-test
	@$(call with_plugin,)
	if git cat-file -e $(LAST_RELEASE); then $(call build_release,$(LAST_RELEASE),$(BUILD)-test/previous,$(OLD_NODE_SETUP)); fi

test-rest: test-long test-longest ### the tests that `make test` leaves out

test-long: build-tests previous-release ### those of them that CI runs: tests/long.txt
	@$(RUN_TESTS) $(BUILD)-test --long $(WAITING_TEST_ARGS)

test-longest: build-tests ### those that CI leaves to `make release-check`: tests/longest.txt
	@$(RUN_TESTS) $(BUILD)-test --longest $(WAITING_TEST_ARGS)

hostile: configure-test ### the SQL tests again, each under two rare conditions: a tiny pool, equal hashes, crashes and others
	$(NINJA) -C $(BUILD)-test rustdb
	@$(RUN_TESTS) $(BUILD)-test $(TEST_ARGS) --suite hostile

# The prerequisites install and fetch all that the steps share.
ci-more: deps-oracle build-tests $(NODE_MODULES) ## what CI runs after `make test`: long tests, sanitizers and linters
	@tools/steps.sh test-long asan-short-programs; first=$$?; \
	    tools/steps.sh asan-short lint-new && exit $$first

warnings: deps $(WITH_CONSOLE) ### compile at -O2, and fail at a warning
	$(CONFIGURE) $(BUILD)-warnings -Ddebug=false -Doptimization=2 $(CONSOLE_SETUP)
	$(NINJA) -C $(BUILD)-warnings rustdb

# Meson puts ccache only before a compiler that it has chosen itself.
WITH_CLANG := CC="$$(command -v ccache) clang-22"

# clang at -O0 compiles this in a third of the time of gcc at -O1, which pays only in the long runs.
# It has no slow checks, so that CI compiles and links all files without them too.
# The C tests are only compiled, because `make test` builds them with clang on a system that lacks GCC 16.
asan-short-programs: deps-test
	$(WITH_CLANG) $(CONFIGURE) $(BUILD)-asan-short $(O0_SETUP) -Dslow_checks=disabled -Db_sanitize=address,undefined -Db_lundef=false
	$(NINJA) -C $(BUILD)-asan-short rustdb fuzzers $$(ninja -C $(BUILD)-asan-short -t targets all | sed -n 's/^\(tests\/.*\.o\): .*/\1/p')
	@$(call with_plugin,$(BUILD)-asan-short)

asan-short: asan-short-programs ### under the address and undefined-behaviour sanitizers: the SQL files, a hunt, the fuzzers' seeds
	@$(FIXED_ADDRESSES) $(RUN_TESTS) $(BUILD)-asan-short $(TEST_ARGS) --no-rebuild --timeout-multiplier 5 --suite fuzz --suite sanitized

ASAN_STEPS := asan-programs $(QUARTERS:%=asan-tests-%)
asan: $(ASAN_STEPS) ### the same by gcc, and the unit tests, injected failures, and the sweep of all functions with extreme values

asan-programs: deps-test
	$(CONFIGURE) $(BUILD)-asan $(ASAN_SETUP)
	$(NINJA) -C $(BUILD)-asan rustdb
	@$(call with_plugin,$(BUILD)-asan)

asan-tests-%: asan-programs
	@$(FIXED_ADDRESSES) $(RUN_TESTS) $(BUILD)-asan --part $*/4 $(SANITIZED_TEST_ARGS) \
	    --suite fuzz --suite sanitized --suite failures --suite sweep

clang: deps-test $(WITH_CONSOLE) ### run the isolation specifications under clang's thread sanitizer
	$(WITH_CLANG) $(CONFIGURE) $(BUILD)-clang $(O0_SETUP) -Dslow_checks=disabled -Db_sanitize=thread -Db_lundef=false $(CONSOLE_SETUP)
	$(NINJA) -C $(BUILD)-clang rustdb
	@$(FIXED_ADDRESSES) $(RUN_TESTS) $(BUILD)-clang --no-rebuild --timeout-multiplier 3 isolation/specs

clients: ## real client libraries and applications against the server, and rolling upgrades from earlier releases

format: deps-test $(NODE_MODULES) ## bring the sources of C, Go and the console into the common format
	@tools/lint.sh format
	@cd web && npm run --silent format

lint: deps-test $(NODE_MODULES) ## run the linters on the files that differ from HEAD
	@JOBS=$(JOBS) PLUGIN_DIR=$(PLUGIN_DIR) tools/lint.sh changed
	@test -z "$$(git status --porcelain web 2>&1)" || { cd web && npm run --silent lint; }

lint-all: ### clang-format, clang-tidy, shellcheck, flake8, mypy, gofmt and go vet; tsc, eslint and prettier
lint-new: ### the same, but clang-tidy takes only the files that differ from LINTED_AT, and leaves out its path analysis
lint-new: export CHECKED_AT := $(LINTED_AT)

# What lint-new leaves out concerns only C and C++.
lint-all-%: deps-test $(NODE_MODULES)
	@git ls-files '*.[ch]' '*.cc' '*.hh' | sed -n '$*~4p' | JOBS=$(JOBS) PLUGIN_DIR=$(PLUGIN_DIR) xargs -d '\n' tools/lint.sh check

lint-all lint-new: deps-test $(NODE_MODULES)
	@JOBS=$(JOBS) PLUGIN_DIR=$(PLUGIN_DIR) tools/lint.sh check
	@web/node_modules/.bin/tsc --noEmit --strict --target esnext --lib esnext --module nodenext tests/lib/node_types.ts
	@cd web && npm run --silent lint

docs: ## build the manual as a web site: build-docs/site/index.html
	@tools/install-deps.sh docs
	tools/manual/build_site.py $(BUILD)-docs

clean: ## remove the build directories
	rm -rf --one-file-system $(BUILD) $(CONSOLE_DIR) $(PLUGIN_DIR) web/node_modules \
	    $(addprefix $(BUILD)-,test asan asan-short tsan clang release warnings fuzz coverage docs previous distros litmus aarch64 raft-aarch64)

include tests/long.mk tests/clients/clients.mk tests/hunt/hunt.mk tests/release.mk bench/bench.mk
