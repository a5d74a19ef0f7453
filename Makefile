# `make help` lists the targets.
CARGO ?= cargo
# Tests of the ledger, optimized.
TEST_OPTIMIZED = $(CARGO) test --locked --profile simulation --no-default-features --features raft
# With a test beside it, the program has the dependencies that `cargo test` has built.
BUILD_TESTED = $(CARGO) build --locked --bin jeton --test cli
PYTHON = PYTHONPATH=tests/e2e/harness:xtask tests/e2e/.venv/bin/python -B

.DEFAULT_GOAL := help
.PHONY: help run build fast dist reproduce test-dist deb rpm test test-core simulate model planted planted-sample proof crashes \
        mutants coverage e2e chaos floods lint house floor fmt fmt-check doc package book vectors fuzz fuzz-smoke snapshots client-options \
        ordeal races scaling instructions bench bench-smoke deny check clean

help: ## list the targets
	@sed -n 's/^\([a-z][a-z0-9-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

run: ## build jeton and run its demo: working links on this machine
	$(CARGO) run --locked -- demo

build: ## build target/release/jeton
	$(CARGO) build --release --locked

fast: ## build target/fast/jeton, which is compiled for speed and a third larger
	AWS_LC_SYS_CFLAGS= $(CARGO) build --profile fast --locked

dist: ## build the static program, its bill of materials and checksums (needs cargo-cyclonedx)
	packaging/dist.sh $(TARGET)

reproduce: ## build a release in two directories, and check that the files are the same
	packaging/reproduce.sh $(TARGET)

test-dist: dist ## run the end-to-end tests with the static program
	tests/e2e/install.sh
	JETON=target/dist/jeton tests/e2e/run.sh

deb: build ## build the Debian package: target/dist/jeton_*.deb
	packaging/deb.sh target/release/jeton target/dist

rpm: build ## build the RPM package: target/dist/jeton-*.rpm
	packaging/rpm.sh target/release/jeton target/dist

test: ## run unit, property, vector and crash tests, simulation, e2e
	tests/e2e/install.sh
	$(CARGO) test --locked -- --skip ledger::raft::tests
	$(MAKE) --no-print-directory bench-smoke
	@# Unoptimized, openraft checks itself at each step. Optimized, the tests take a tenth.
	JETON_SEEDS=10 $(CARGO) test --locked --lib simulated_faults_never
	JETON_SEEDS=1000 $(TEST_OPTIMIZED) --lib ledger::raft::tests
	$(MAKE) --no-print-directory model PART=finds_each_fault
	$(MAKE) --no-print-directory e2e

test-core: ## run the tests of the pure core: the fast loop
	$(CARGO) test --locked --no-default-features

simulate: ## 3,000 simulated runs with failing nodes, disks, networks and clocks: make simulate FIRST=10000 SEEDS=50000
	JETON_FIRST_SEED=$(or $(FIRST),0) JETON_SEEDS=$(or $(SEEDS),3000) \
	    $(TEST_OPTIMIZED) --lib simulated_faults_never

model: ## explore all states of small clusters, and plant faults into their rules (some minutes)
	$(TEST_OPTIMIZED) --lib -- --ignored --nocapture --test-threads 1 $(or $(PART),model:: protocol::)

proof: ## run the long checks, and write their figures into docs/proof.md (root, hours): make proof PARTS=model
	python3 -B xtask/proof.py $(PARTS)
ifndef PARTS
	$(MAKE) --no-print-directory model PART="finds_each_fault each_rule"
	$(MAKE) --no-print-directory crashes SEEDS=50000
endif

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

e2e: ## test the running program with real openvpn, easy-rsa, curl, openssl, Chromium
	tests/e2e/install.sh
	$(BUILD_TESTED)
	tests/e2e/run.sh

chaos: ## run three nodes under 200 faults, and upgrade them meanwhile: make chaos OLD=older/jeton (root)
	tests/e2e/install.sh
	$(BUILD_TESTED)
	JETON_FIRST=$(OLD) CHAOS_FAULTS=$(or $(FAULTS),200) CHAOS_TOKENS=$(or $(TOKENS),10000) tests/e2e/run.sh test_chaos

ordeal: build ## run five machines with real file systems under 2,000 faults (root, half an hour)
	tests/e2e/install.sh
	JETON_FIRST=$(OLD) ORDEAL_FAULTS=$(or $(FAULTS),2000) ORDEAL_TOKENS=$(or $(TOKENS),200000) \
	    JETON=$$PWD/target/release/jeton tests/e2e/run.sh test_ordeal

races: build ## have 64 requests for one link end at the same moment, 100,000 times
	tests/e2e/install.sh
	RACES=$(or $(ROUNDS),100000) JETON=$$PWD/target/release/jeton tests/e2e/run.sh test_uses.Races

floods: build ## measure good clients while 1,000 and 4,000 connections flood each door
	tests/e2e/install.sh
	FLOODS="$(or $(COUNTS),1000 4000)" JETON=$$PWD/target/release/jeton tests/e2e/run.sh test_silence

lint: ## run clippy on the program and on the pure core, and `make house`; warnings are errors
	$(CARGO) clippy --locked --all-targets -- -D warnings --cfg internals
	$(CARGO) clippy --locked --lib --no-default-features -- -D warnings --cfg internals
	$(MAKE) --no-print-directory house

house: ## check the source tree: no import circles, no long functions, few shared type names
	$(CARGO) run --locked --quiet --example house
	python3 -B xtask/planted/run.py --check

floor: ## check that the pure core builds without tokio, actix, rustls, moka or clap
	$(CARGO) check --locked --lib --no-default-features
	@! $(CARGO) tree --locked --no-default-features -e normal --prefix none | \
	    grep -E '^(tokio|actix-[a-z]+|rustls|moka|clap) ' || \
	    { echo 'the pure core depends on the above'; exit 1; }

fmt: ## format the sources
	$(CARGO) fmt --all

fmt-check: ## check the format of the sources
	$(CARGO) fmt --all --check

doc: ## build the documentation; warnings are errors
	RUSTDOCFLAGS='-D warnings --cfg internals' $(CARGO) doc --locked --no-deps --document-private-items

package: ## pack the crate, and build the part for other programs from it, as docs.rs does
	RUSTDOCFLAGS='-D warnings' $(CARGO) doc --locked --no-deps --lib --no-default-features
	$(CARGO) package --locked --no-default-features

book: ## build the guides for administrators: target/book/index.html
	@[ -x tests/e2e/.venv/bin/mdbook ] || tests/e2e/install.sh
	tests/e2e/.venv/bin/mdbook build docs

vectors: ## regenerate the token vectors and check that they did not change
	$(CARGO) run --locked --quiet --no-default-features --example generate-vectors
	git diff --exit-code tests/vectors

fuzz: ## run the fuzz targets, or one, for S seconds: make fuzz T=token_text S=60
	fuzz/smoke.sh $(or $(S),60) $(T)

fuzz-smoke: ## run each fuzz target for 20 seconds
	fuzz/smoke.sh 20

snapshots: ## accept the current output of the commands and the current OpenAPI document
	SNAPSHOTS=overwrite $(CARGO) test --locked --test cli
	SNAPSHOTS=overwrite $(CARGO) test --locked --lib -- the_copy_in_docs the_seeds_of_the_fuzzer

client-options: ## read what clients do with each option: make client-options OPENVPN=DIR OPENVPN3=DIR
	python3 -B xtask/client_options.py $(OPENVPN) $(OPENVPN3)

scaling: ## simulate the capacity of a group of nodes from measured costs
	$(CARGO) run --release --locked --quiet --no-default-features --example scaling

instructions: ## count the instructions of the core's operations; fails if one has grown by more than 5 %
	python3 -B benches/instructions.py $(if $(ACCEPT),--accept)

bench: build fast ## measure jeton next to its limits, nginx, Redis, PostgreSQL and etcd; writes docs/performance.md
	tests/e2e/install.sh
	@# `cargo bench` replaces the program by one with the features of the tests.
	cp target/release/jeton target/release/jeton-measured
	JETON=$$PWD/target/release/jeton-measured $(PYTHON) benches/bench.py

bench-smoke: ## run each benchmark for a moment, to see that it works
	tests/e2e/install.sh
	$(BUILD_TESTED)
	$(CARGO) test --locked --bench million --bench operations
	$(PYTHON) benches/bench.py --smoke

deny: ## check licenses, bans and sources of the dependencies (needs cargo-deny)
	$(CARGO) deny --locked check bans licenses sources

check: fmt-check lint floor package doc test planted-sample instructions ## run everything that CI runs

clean: ## remove build output
	$(CARGO) clean
