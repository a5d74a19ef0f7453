# `make help` lists the targets.
CARGO ?= cargo
MAKEFLAGS += --no-print-directory
# The last release, which the tests of upgrades run beside the present program.
RELEASE = c2bb6f4
TEST = $(CARGO) test --locked --no-fail-fast
# Tests of the ledger, optimized.
TEST_OPTIMIZED = $(TEST) --profile simulation --no-default-features --features raft
# With a test beside it, the program has the dependencies that `cargo test` has built.
BUILD_TESTED = $(CARGO) build --locked --bin jeton --test cli
PYTHON = PYTHONPATH=tests/e2e/harness:xtask tests/e2e/.venv/bin/python -B
# Installs nothing: fails if a tool of a group is missing, and names it.
NEEDS = @tests/e2e/install.sh --check
E2E = JETON_OLD=$${JETON_OLD:-$$PWD/target/old/jeton} tests/e2e/run.sh
# Rust tests that need more than `make test` has are ignored, and in modules of this name.
TEST_WITH_TOOLS = JETON_OLD=$${JETON_OLD:-$$PWD/target/old/jeton} $(TEST) --tests -- --ignored with_tools::

.DEFAULT_GOAL := help
.PHONY: $(shell sed -n 's/^\([a-z][a-z0-9-]*\):.*/\1/p' Makefile)
# The targets share cargo's directories and the processors.
.NOTPARALLEL:

help:
	@sed -n -e 's/^## \(.*\)/\n\1/p' -e 's/^\([a-z][a-z0-9-]*\):.*## \(.*\)/  make \1\t\2/p' Makefile | expand -t 24

## Build

run: ## build jeton and run its demo: working links on this machine
	$(CARGO) run --locked -- demo

build: ## build target/release/jeton
	$(CARGO) build --release --locked

deb: build ## build the Debian package: target/dist/jeton_*.deb
	packaging/deb.sh target/release/jeton target/dist

rpm: build ## build the RPM package: target/dist/jeton-*.rpm
	packaging/rpm.sh target/release/jeton target/dist

dist: ## build the static program, its bill of materials and checksums (needs cargo-cyclonedx)
	packaging/dist.sh $(TARGET)

reproduce: ## build a release in two directories, and check that the files are the same
	packaging/reproduce.sh $(TARGET)

book: ## build the manual: target/book/index.html
	$(NEEDS) python
	tests/e2e/.venv/bin/mdbook build docs

clean: ## remove build output
	$(CARGO) clean

## Test tiers

test: ## the Rust tests; needs Rust, gcc and openssl. Some: T=part_of_a_name. One file of tests/: F=cli
ifeq ($(T)$(F),)
	$(TEST) -- --skip ledger::raft::tests
	@# Unoptimized, openraft checks itself at each step. test-long has the rest of the ledger's tests.
	JETON_SEEDS=10 $(TEST) --lib -- simulated_faults_never with_the_shipped_sizes \
	    ledger::raft::tests::formats ledger::raft::tests::upgrade
else
	$(TEST) $(if $(F),--test $(F),--tests) -- $(T)
endif

test-e2e: ## the program with curl, easy-rsa and Chromium; no root. One: T=test_uses, T=test_uses.Races, T=a_test
	$(NEEDS) e2e
	$(MAKE) old
	$(if $(T),,$(TEST_WITH_TOOLS))
	$(E2E) $(or $(T),local cluster browser)

test-system: ## tunnels, namespaces, disks, packages and guides; needs root. One: T=test_disks, as above
	$(NEEDS) system
	$(MAKE) old
	$(if $(T),,$(TEST) --lib -- --ignored with_root::)
	$(E2E) $(or $(T),system)

test-long: ## 1,000 simulated runs, models, planted faults, fuzzing, instructions. Tests of the ledger: T=part_of_a_name
ifeq ($(T),)
	$(NEEDS) long
	$(MAKE) test-ledger planted-sample fuzz-smoke instructions
else
	$(TEST_OPTIMIZED) --lib -- --include-ignored $(T)
endif

test-deps: ## install the tools of these tiers and of the checks; uses apt-get
	tests/e2e/install.sh

check: fmt-check test lint lint-scripts deny check-core package doc test-ledger e2e \
       planted-sample fuzz-smoke instructions check-portable bench-smoke
check: ## all that CI runs; needs root, test-deps and bench-deps

## Parts of the tiers, and longer runs

test-core: ## run the tests of the pure core: the fast loop
	$(TEST) --no-default-features

e2e: ## test-e2e and test-system in one run
	$(NEEDS) e2e
	$(MAKE) old
	$(TEST_WITH_TOOLS)
	$(TEST) --lib -- --ignored with_root::
	$(E2E)

old: ## build the program for the tests, and the last release as target/old/jeton unless JETON_OLD names one
	$(BUILD_TESTED)
	$(if $(JETON_OLD),,xtask/old.sh $(RELEASE))

test-dist: dist ## run the end-to-end tests with the static program
	$(NEEDS) e2e
	$(MAKE) old
	JETON=target/dist/jeton $(E2E)

test-ledger: ## all tests of the ledger's engine, optimized, and the faults that its models must find
	@# With fewer seeds, the simulation does not check that each kind of fault has happened.
	JETON_SEEDS=1000 $(TEST_OPTIMIZED) --lib ledger::raft::tests
	$(MAKE) model PART=finds_each_fault

simulate: ## 3,000 simulated runs with failing nodes, disks, networks and clocks: make simulate FIRST=10000 SEEDS=50000
	JETON_FIRST_SEED=$(or $(FIRST),0) JETON_SEEDS=$(or $(SEEDS),3000) \
	    $(TEST_OPTIMIZED) --lib simulated_faults_never

model: ## explore all states of small clusters, and plant faults into their rules (some minutes)
	$(TEST_OPTIMIZED) --lib -- --ignored --nocapture --test-threads 1 $(or $(PART),model:: protocol::)

planted: ## plant known faults into a copy of the sources, and check that the simulation finds each
	python3 -B xtask/planted/run.py $(or $(SEEDS),1000)

planted-sample: ## plant a third of the known faults, as CI does
	python3 -B xtask/planted/run.py --sample

crashes: ## cut the power at each operation of a simulated disk, with many outcomes: make crashes SEEDS=60000
	JETON_SEEDS=$(or $(SEEDS),6000) $(TEST_OPTIMIZED) --test ledger_crash \
	    -- --nocapture a_power_failure_at_any_operation

mutants: ## change the code in one place at a time, and list what no test notices: make mutants F=src/ledger/log
	python3 -B xtask/planted/mutants.py $(F)

coverage: ## measure what the Rust tests reach of token, ledger and redeem (needs cargo-llvm-cov, and llvm-cov of rustc's LLVM)
	JETON_SEEDS=20 $(CARGO) llvm-cov --locked --lib --test 'ledger_*' --test 'token_*' --test fuzz_seeds \
	    --json --skip-functions --output-path target/coverage.json
	python3 -B xtask/planted/regions.py target/coverage.json

fuzz: ## run the fuzz targets, or one, optimized: make fuzz T=token_text S=60 (needs cargo-fuzz)
	fuzz/smoke.sh $(or $(S),60) $(T)

fuzz-smoke: ## run each fuzz target for 3 seconds, unoptimized; takes T and S, too
	fuzz/smoke.sh --quick $(or $(S),3) $(T)

chaos: ## run three nodes under 200 faults, and upgrade them meanwhile: make chaos OLD=older/jeton (root)
	$(NEEDS) system
	$(BUILD_TESTED)
	JETON_FIRST=$(OLD) CHAOS_FAULTS=$(or $(FAULTS),200) CHAOS_TOKENS=$(or $(TOKENS),10000) tests/e2e/run.sh test_chaos

test-faults: build ## run five machines with real file systems under 2,000 faults (root, half an hour)
	$(NEEDS) system
	JETON_FIRST=$(OLD) ORDEAL_FAULTS=$(or $(FAULTS),2000) ORDEAL_TOKENS=$(or $(TOKENS),200000) \
	    JETON=$$PWD/target/release/jeton tests/e2e/run.sh test_ordeal

races: build ## have 64 requests for one link end at the same moment, 100,000 times
	$(NEEDS) e2e
	RACES=$(or $(ROUNDS),100000) JETON=$$PWD/target/release/jeton tests/e2e/run.sh test_uses.Races

floods: build ## measure good clients while 1,000 and 4,000 connections flood each listener
	$(NEEDS) e2e
	FLOODS="$(or $(COUNTS),1000 4000)" JETON=$$PWD/target/release/jeton tests/e2e/run.sh test_silence

proof: ## run the long checks, and write their figures into target/proof (root, hours): make proof PARTS=model
	python3 -B xtask/proof.py $(PARTS)
ifndef PARTS
	$(MAKE) model PART="finds_each_fault each_rule"
	$(MAKE) crashes SEEDS=50000
endif

## Checks of the sources

fmt: ## format the sources
	$(CARGO) fmt --all

fmt-check: ## check the format of the sources
	$(CARGO) fmt --all --check

lint: ## run clippy on the program and on the pure core, then lint-layout and lint-docs
	$(CARGO) clippy --locked --all-targets -- -D warnings --cfg internals
	$(CARGO) clippy --locked --lib --no-default-features -- -D warnings --cfg internals
	$(MAKE) lint-layout lint-docs

lint-layout: ## check the source tree: layers, import circles, sizes, and the places of planted faults
	$(TEST) --test architecture
	python3 -B xtask/planted/run.py --check

lint-docs: ## check that docs/reference is current and that no link is dead
	python3 -B xtask/reference.py --check
	python3 -B xtask/links.py

lint-scripts: ## run ruff, mypy, shellcheck and actionlint on all files but those of xtask/exempt.txt
	$(NEEDS) lint
	xtask/lint-scripts.sh

deny: ## check licenses, bans and sources of the dependencies
	@PATH=$$PATH:$$PWD/tests/e2e/.tools/deny/bin; \
	    command -v cargo-deny >/dev/null || tests/e2e/install.sh --check lint && \
	    $(CARGO) deny --locked check bans licenses sources

check-core: ## check that the pure core builds without tokio, actix, rustls, moka or clap
	$(CARGO) check --locked --lib --no-default-features
	@! $(CARGO) tree --locked --no-default-features -e normal --prefix none | \
	    grep -E '^(tokio|actix-[a-z]+|rustls|moka|clap) ' || \
	    { echo 'the pure core depends on the above'; exit 1; }

check-portable: ## check that the pure core compiles for Windows and macOS
	xtask/portable.sh

doc: ## build the documentation; warnings are errors
	RUSTDOCFLAGS='-D warnings --cfg internals' $(CARGO) doc --locked --no-deps --document-private-items

package: ## pack the crate, and build the part for other programs from it, as docs.rs does
	RUSTDOCFLAGS='-D warnings' $(CARGO) doc --locked --no-deps --lib --no-default-features
	$(CARGO) package --locked --no-default-features

## Generated files

snapshots: ## accept the current output of the commands and the current OpenAPI document
	SNAPSHOTS=overwrite $(CARGO) test --locked --test cli
	SNAPSHOTS=overwrite $(CARGO) test --locked --lib -- the_copy_in_docs the_seeds_of_the_fuzzer
	$(MAKE) reference

reference: ## write the generated pages of docs/reference
	python3 -B xtask/reference.py

screenshots: ## take the pictures in docs/images from the running program
	$(NEEDS) e2e
	$(BUILD_TESTED)
	$(PYTHON) xtask/screenshots.py target/debug/jeton

vectors: ## regenerate the token vectors and check that they did not change
	$(CARGO) run --locked --quiet --no-default-features --example generate-vectors
	git diff --exit-code tests/vectors

client-options: ## read what clients do with each option: make client-options OPENVPN=DIR OPENVPN3=DIR
	python3 -B xtask/client_options.py $(OPENVPN) $(OPENVPN3)

bots: ## update the names of preview bots from the npm package crawler-user-agents
	dir=$$(mktemp -d) && (cd $$dir && npm pack --silent crawler-user-agents && tar xf *.tgz) && \
		python3 -B xtask/bots.py $$dir/package && rm -r $$dir

## Measurements

bench: bench-deps build ## write docs/performance.md (root). Some parts: PARTS="downloads one_node". Other builds: BESIDE="old=PATH"
	@# `cargo bench` replaces the program by one with the features of the tests.
	cp target/release/jeton target/release/jeton-measured
	JETON=$$PWD/target/release/jeton-measured $(PYTHON) benches/bench.py $(PARTS) $(BESIDE:%=--beside %)

bench-revocation: build ## the time until a revocation is confirmed, beside easy-rsa (root)
	JETON=$$PWD/target/release/jeton $(PYTHON) benches/revocation.py

bench-failover: build ## the time without counted links after the leader's death, beside a lone node's restart
	JETON=$$PWD/target/release/jeton $(PYTHON) benches/failover.py

bench-users: build ## compare the time of commands for 1,000 and 10,000 users; fails above twelve times
	JETON=$$PWD/target/release/jeton $(PYTHON) benches/users.py

bench-deps: ## install nginx, Redis, PostgreSQL and etcd, which the benchmarks compare jeton with
	tests/e2e/install.sh bench

bench-smoke: ## run each benchmark for a moment, to see that it works (root)
	$(NEEDS) bench
	$(BUILD_TESTED)
	$(TEST) --bench million --bench operations
	$(PYTHON) benches/bench.py --smoke $(PARTS) $(BESIDE:%=--beside %)

instructions: ## count the instructions of the core's operations; fails if one has grown by more than 5 %
	python3 -B benches/instructions.py $(if $(ACCEPT),--accept)

scaling: ## simulate the capacity of a group of nodes from measured costs
	$(CARGO) run --release --locked --quiet --no-default-features --example scaling

# Other names.
fast: build
	install -D target/release/jeton target/fast/jeton
ordeal: test-faults
house: lint-layout
floor: check-core
