# The everyday commands. Each is a line or two around CMake, CTest and the scripts in deploy/.
# JOBS=4 and PRESET=asan|tsan|release change how, e.g. `make test PRESET=asan`.
PRESET ?= dev
JOBS ?= $(shell deploy/build-jobs.sh)
SHIPPED := sextant sextant-storage-node sextant-compute-node sextant-edge-node
LIBRARIES := sextant_public_client sextant_sqlite
TARGETS ?= $(SHIPPED)
BUILD := $(if $(filter dev,$(PRESET)),build,build/$(PRESET))
CONFIGURE_ALL = cmake --preset $(PRESET) -DSEXTANT_BUILD_TESTS=ON -DSEXTANT_BUILD_BENCH=ON

# Debian's gRPC and Abseil are not instrumented (docs/design/testing.md, "Sanitizers").
export ASAN_OPTIONS ?= detect_container_overflow=0
export TSAN_OPTIONS ?= ignore_noninstrumented_modules=1

.DEFAULT_GOAL := help
.PHONY: help setup build build-all demo test test-all test-release test-third test-idle test-rehearsal test-mutants test-sweep test-statements test-libraries test-sanitizers test-scout releases test-compat test-frameworks test-kubernetes lint-new bench bench-core bench-full bench-memory bench-micro fuzz lint format docs image compose-test package package-test clean

##@ Everyday

# Only tests and benchmarks need the packages of `make setup`, and a configuration that has them.
build: ## Builds the four programs into build/bin; TARGETS=all adds the tests and benchmarks
ifeq ($(filter-out $(SHIPPED) $(LIBRARIES),$(TARGETS)),)
	@deploy/install-deps.sh --build
	@test -f $(BUILD)/build.ninja || cmake --preset $(PRESET) -DSEXTANT_BUILD_TESTS=OFF -DSEXTANT_BUILD_BENCH=OFF
else
	@deploy/install-deps.sh
	@test -f $(BUILD)/build.ninja && grep -q '^SEXTANT_BUILD_TESTS:BOOL=ON' $(BUILD)/CMakeCache.txt || $(CONFIGURE_ALL)
endif
	@ninja -C $(BUILD) -j $(JOBS) $(TARGETS)

build-all:
	@$(MAKE) --no-print-directory build TARGETS=all

demo: ## Shows the quorum, the readers, gossip and binlog mode on real clusters; cleans up after itself
	@deploy/demo.sh

test: build-all ## Runs all unit tests, each kind of simulation and each feature, and says what it left out; CTEST_FLAGS="-R sql"
	@tests/tiers.py $(BUILD) short -- $(CTEST_FLAGS)

lint: setup ## Checks the repository's rules and the format
	@python3 tests/lint/check.py
	@deploy/format.sh --check

format: setup ## Formats every source file
	@deploy/format.sh

docs: setup build ## Generates the reference of commands and flags from --help
	@python3 tests/docs/reference.py $(BUILD)/bin

setup: ## Installs the Debian packages for tests and linters too (needs root or sudo if one is missing)
	@deploy/install-deps.sh

clean: ## Removes what was built, except the previous release
	! test -d build || find build/ -mindepth 1 -maxdepth 1 ! -name releases -exec rm -rf {} +

help: ## Shows this list
	@sed -nE 's/^##@ (.*)/\1:/p; s/^([a-z-]+):.*## (.*)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 24

##@ More checks

test-all: build-all ## Also runs the long tests, all seeds of the simulations, and the mutants
	@tests/tiers.py $(BUILD) short long long-simulations mutants -- $(CTEST_FLAGS)

lint-new: build-all ## Runs clang-tidy, shellcheck, flake8 and mypy on files that release 0.1.0 did not have
	@python3 tests/lint/new_code.py $(BUILD)

test-compat: ## Tests against real outside programs (tests/compat), which it installs
	@deploy/install-deps.sh --compat
	@$(MAKE) --no-print-directory build
	@tests/compat/run_all.py $(BUILD)/bin

test-frameworks: ## Runs the first hour with all frameworks and applications, also through an edge and across a failover
	@deploy/install-deps.sh --frameworks
	@$(MAKE) --no-print-directory build
	@FRAMEWORKS=all SEXTANT_BIN_DIR=$(BUILD)/bin tests/compat/frameworks_test.py

test-third: SHELL := bash
test-third: build-all ## Runs one third of the long and compat tests; THIRD=1, 2 or 3
	@deploy/install-deps.sh --ci
	@tests/schedule/rotation.py $(BUILD) --third $(or $(THIRD),1)
	@set -o pipefail; tests/tiers.py $(BUILD) long long-simulations --chosen; long=$$?; \
	  tests/compat/run_all.py $(BUILD)/bin $(BUILD)/choice.txt | tee $(BUILD)/compat.log && exit $$long

test-idle: build-all ## Runs the tests that need an idle machine: the shipped time limits, and scenarios with regions
	@tests/tiers.py $(BUILD) idle -- $(CTEST_FLAGS)

test-rehearsal: setup build ## Loses a disk and a zone, and drains a machine, with a database of more than one full segment
	@tests/rehearsal/full_size_test.py $(BUILD)/bin

test-mutants: build-all ## Builds the mutants, and checks that each is caught
	@tests/tiers.py $(BUILD) mutants -- $(CTEST_FLAGS)

test-sweep: ## Simulates 5,000 fresh seeds, which must also meet every rare situation
	@$(MAKE) --no-print-directory build TARGETS=sextant-simulator
	@$(BUILD)/bin/sextant-simulator --fresh 5000 --jobs $(JOBS) --keep-going

test-statements: setup build ## Compares results and costs of ordinary statements with the previous release
	@tests/statements/compare.py $(BUILD)/bin

test-libraries: build-all ## Runs the tests of isolation, the client and the programs with conda-forge's current libraries
	@tests/package/newest_sqlite_test.sh $(BUILD)
	@SEXTANT_BIN_DIR=$(BUILD)/bin tests/package/current_libraries.sh
	@tests/package/current_libraries.sh --programs

test-sanitizers: build ## Runs unit tests, a failover and a zone's outage under ASan with UBSan, and under TSan; SANITIZERS=tsan, CHECKS=stores
	@deploy/install-deps.sh --sanitizers
	@JOBS=$(JOBS) CHECKS="$(CHECKS)" tests/sanitizers/run.sh $(BUILD)/bin $(or $(SANITIZERS),asan tsan)

test-scout: ## Compares 50,000 drawn statements with and without the scout on each of two SQLites, under ASan with UBSan; SQLITES=stable, STATEMENTS=5000
	@deploy/install-deps.sh --sanitizers
	@for sqlite in $(or $(SQLITES),stable unstable); do JOBS=$(JOBS) tests/scout/sanitized.sh $$sqlite $(STATEMENTS) || exit 1; done

test-kubernetes: setup build ## Runs the Kubernetes guide in the cluster that KUBE_CONTEXT names, and disrupts its hosts
	@SEXTANT_BIN_DIR=$(BUILD)/bin tests/kubernetes/guide_test.py

compose-test: setup image ## Brings deploy/docker-compose.yml up, uses it, stops a zone, takes it down
	@deploy/compose-test.sh

package-test: package ## Installs the packages on a bare Debian in a container, and uses them there
	@deploy/package-test.sh $(BUILD)/package

fuzz: ## Fuzzes TARGET=record|batch|page_delta|... for SECONDS=60 (docs/design/testing.md)
	@tests/fuzz/run.sh "$(TARGET)" "$(or $(SECONDS),60)"

##@ Benchmarks

BENCH_TARGETS := sextant sextant-storage-node sextant-compute-node sextant-bench-floor sextant-bench-cluster sextant-bench-sql
BENCH_OPTIONS = --build $(BUILD) $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(ONLY),--only $(ONLY)) \
                $(if $(PROGRAMS),--programs $(PROGRAMS)) $(if $(BASELINE),--baseline $(BASELINE))

bench: ## Measures speed: one short round (3 minutes); PRESET=release, ONLY=append,sql
	@$(MAKE) --no-print-directory build TARGETS="$(BENCH_TARGETS)"
	@bench/suite/run.py --short $(BENCH_OPTIONS)

bench-core: ## Commits, distance, uncached reads and the steady state, beside PostgreSQL (about 55 minutes); writes bench/results. ONLY=distance
	@deploy/install-deps.sh --peers
	@$(CONFIGURE_ALL) >/dev/null
	@$(MAKE) --no-print-directory build TARGETS="$(BENCH_TARGETS) sextant-bench-load"
	@bench/suite/run.py --core $(BENCH_OPTIONS)

bench-full: ## Everything, beside PostgreSQL, MariaDB and etcd (installs them; 65 minutes); writes bench/results. ROUNDS=3
	@deploy/install-deps.sh --peers
	@$(CONFIGURE_ALL) >/dev/null
	@$(MAKE) --no-print-directory build TARGETS="$(BENCH_TARGETS) sextant-bench-load sextant-bench-relay"
	@bench/suite/run.py $(BENCH_OPTIONS)

bench-memory: ## Watches memory under a steady load for MINUTES=60; writes bench/results/memory.json
	@$(MAKE) --no-print-directory build TARGETS="$(BENCH_TARGETS)"
	@bench/suite/memory.py --build $(BUILD) --minutes $(or $(MINUTES),60)

bench-micro: build-all ## Runs the micro benchmarks
	@for b in $(filter-out %-floor %-relay,$(wildcard $(BUILD)/bench-bin/*)); do echo "== $$b"; "$$b" --benchmark_min_time=0.2 || exit 1; done

##@ Packages and releases

image: build ## Makes the Docker image sextant:local from the binaries in build/bin
	@deploy/docker/build-image.sh

package: ## Makes Debian packages of the servers, the command and the client libraries, in build/package
	@$(MAKE) --no-print-directory build TARGETS="$(SHIPPED) $(LIBRARIES)"
	@rm -rf $(BUILD)/package
	@cpack --config $(BUILD)/CPackConfig.cmake -B $(BUILD)/package >$(BUILD)/package.log || { cat $(BUILD)/package.log; exit 1; }
	@ls -sh $(BUILD)/package/*.deb

releases: setup ## Builds the previous release from its commit, for the tests of upgrades
	@tests/fixtures/make_releases.py --jobs $(JOBS)

test-release: ## Runs the checks of a release that are due; LAST_FEATURE=COMMIT keeps passes across fixes, PARTS=tsan repeats one, PARTS=list shows all
	@tests/schedule/release_check.py $(if $(LAST_FEATURE),--last-feature $(LAST_FEATURE)) $(PARTS)
