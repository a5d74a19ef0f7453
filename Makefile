# `make help` lists the everyday targets. xtask/more.mk has the others, which `make help-all` adds.
CARGO ?= cargo
MAKEFLAGS += --no-print-directory
# The last release, which the tests of upgrades run beside the present program.
RELEASE = 11939eb0
# The whole program without jemalloc, which would be a fifth of a first build.
QUICK = --no-default-features --features jeton/server
TEST = $(CARGO) test --locked --no-fail-fast $(QUICK)
# Selecting this package builds nothing more, and gives one crate the features of the whole workspace.
SAME_FEATURES = -p jeton-benches
# The files in tests/ are modules of one program, whereas each file in a crate's tests/ is a program.
SELECTED = $(if $(wildcard tests/$(F).rs tests/$(F)/mod.rs),--test main -- $(F)::$(T), \
    $(if $(F),--test $(F),$(if $(P),--lib,--tests)) -- $(T))
# Tests of the ledger, optimized.
TEST_OPTIMIZED = $(CARGO) test --locked --no-fail-fast --profile simulation -p jeton-ledger
# The tests of the ledger's engine that `make test` runs, and those that even `make test-engine` skips.
ENGINE_QUICK = $(patsubst %,raft::tests::%::,bytes copies damage deadlines disks formats hung_logs idle messages ordered_watch registry seeds trace upgrade world)
ENGINE_SLOW = $(shell grep '^[a-z]' xtask/slow-engine-tests.txt)
# Selecting any test gives all crates the features of `cargo test`, so `make test` reuses this build.
# This test needs no further library.
AS_TESTED = --locked --bin jeton --bin jeton-mint --test minter
BUILD_TESTED = $(CARGO) build $(AS_TESTED) $(QUICK)
# `release` builds quickly, `dist` gives a faster program, and `guided` is `dist` after a training.
PROFILE = release
# With ARCH, the binary is for that architecture and needs only glibc 2.28. Without, it is for this machine.
CPU = $(if $(ARCH),$(or $(filter x86_64 aarch64,$(subst amd64,x86_64,$(subst arm64,aarch64,$(ARCH)))), \
    $(error ARCH=$(ARCH) is not supported. Use ARCH=amd64 or ARCH=arm64; jeton needs a 64-bit system)))
BUILDS = $${CARGO_TARGET_DIR:-target}$(CPU:%=/%-unknown-linux-gnu)
BUILT = $(BUILDS)/$(PROFILE:dev=debug)/jeton
PYTHON = PYTHONPATH=tests/e2e/harness:xtask tests/e2e/.venv/bin/python -B
# Installs nothing: fails if a tool of a group is missing, and names it.
NEEDS = @tests/e2e/install.sh --check
E2E = JETON_OLD=$${JETON_OLD:-$$PWD/target/old/jeton} tests/e2e/run.sh
# Rust tests that need more than `make test` has are ignored, and in modules of these names.
TEST_WITH_TOOLS = JETON_OLD=$${JETON_OLD:-$$PWD/target/old/jeton} $(TEST) --tests -- --ignored with_tools::
TEST_WITH_ROOT = $(TEST) --tests -- --ignored with_root::

.DEFAULT_GOAL := help
.PHONY: $(shell sed -n 's/^\([a-z][a-z0-9-]*\):.*/\1/p' Makefile xtask/more.mk)
# The targets share cargo's directories and the processors.
.NOTPARALLEL:

LIST = sed -n -e 's/^\#\# \(.*\)/\n\1/p' -e 's/^\([a-z][a-z0-9-]*\):.*\#\# \(.*\)/  make \1\t\2/p'

help:
	@$(LIST) Makefile | expand -t 24
	@printf '\n`make help-all` lists the others.\n'

help-all:
	@$(LIST) Makefile xtask/more.mk | expand -t 24

## Build

run: ## build jeton and run its demo: working links on this machine
	$(BUILD_TESTED)
	$${CARGO_TARGET_DIR:-target}/debug/jeton demo

build: ## build jeton and jeton-mint in target/release. For the fastest binary: PROFILE=guided, also for deb and rpm
ifeq ($(PROFILE),guided)
	$(MAKE) guided
else
	$(if $(CPU),packaging/cross.sh build $(CPU) $(PROFILE),$(CARGO) build --profile $(PROFILE) --locked)
endif

deb: ## build the Debian package: target/dist/jeton_*.deb. For other systems: ARCH=arm64, ARCH=amd64
rpm: ## build the RPM package: target/dist/jeton-*.rpm. Also with ARCH
deb rpm:
	@packaging/$@.sh --check
	@$(if $(CPU),packaging/cross.sh check $(CPU))
	$(MAKE) build
	packaging/$@.sh $(BUILT) target/dist

book: ## build the manual: target/book/index.html
	$(NEEDS) python
	tests/e2e/.venv/bin/mdbook build docs

## Test

test: ## the Rust tests; needs Rust, gcc and openssl. Select with T=part_of_a_name, F=file_of_tests, P=jeton-ledger
ifeq ($(T)$(F)$(P),)
	$(TEST) --tests -- --skip raft::tests
	$(TEST) --doc
	$(TEST) --lib -- $(ENGINE_QUICK) $(ENGINE_SLOW:%=--skip %)
else
	$(TEST) $(if $(P),-p $(P) $(SAME_FEATURES)) $(SELECTED)
endif

test-e2e: ## end-to-end tests with curl, easy-rsa and Chromium; no root. Select with T=test_uses, T=test_uses.Races, T=a_test
	$(NEEDS) e2e
	$(MAKE) old
	$(if $(T),,$(TEST_WITH_TOOLS))
	$(E2E) $(or $(T),local cluster browser)

test-system: ## tunnels, namespaces, disks, packages and guides; needs root. Select with T=test_disks, as above
	$(NEEDS) system
	$(MAKE) old
	$(if $(T),,$(TEST_WITH_ROOT))
	$(E2E) $(or $(T),system)

test-long: ## 1,000 simulated runs, models, planted bugs, fuzzing, instruction counts. Select ledger tests with T=part_of_a_name
ifeq ($(T),)
	$(NEEDS) long
	$(MAKE) test-ledger planted-sample fuzz-smoke instructions
else
	$(TEST_OPTIMIZED) --lib -- --include-ignored $(T)
endif

test-deps: ## install the tools that the tests and checks need; uses apt-get
	tests/e2e/install.sh

## Before a commit

fmt: ## format the sources
	$(CARGO) fmt --all

lint: ## run clippy on the binary and on the library without features, then lint-layout and lint-docs
	$(CARGO) clippy --locked --all-targets -- -D warnings
	$(CARGO) clippy --locked -p jeton --lib --no-default-features -- -D warnings
	$(MAKE) lint-layout lint-docs

check: fmt-check test lint lint-scripts deny check-licenses check-core check-features doc test-engine simulate-short e2e-short fuzz-short
check: ## the checks that .ci/run runs; needs root and test-deps

check-release: ## all other checks, which take hours; needs root, and installs their tools
	$(MAKE) test-deps bench-deps release-deps
	$(MAKE) --keep-going check-generated-licenses check-portable package test-arm test-published \
	    test-ledger e2e planted-sample fuzz-smoke instructions bench-smoke

include xtask/more.mk
