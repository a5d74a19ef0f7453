# The targets that `make help` leaves out. The Makefile has the variables.

## Releases

guided: ## build, train and build again: target/guided/jeton. For glibc 2.28: ARCH=amd64. Static: TARGET=x86_64-unknown-linux-musl
	$(NEEDS) guided
	packaging/guided.sh $(BUILDS)$(TARGET:%=/%)/guided $(if $(CPU),portable $(CPU),$(TARGET:%=static %))

guided-deps: ## install what `make guided` needs: Rust's llvm-tools, and easy-rsa and OpenVPN for the training
	tests/e2e/install.sh guided
	rustup component add llvm-tools

WITH_CYCLONEDX = PATH=$$PATH:$$PWD/tests/e2e/.tools/cyclonedx/bin

dist: ## build the static binary, its bill of materials and checksums (needs cargo-cyclonedx). Also with PROFILE=guided
	$(WITH_CYCLONEDX) packaging/dist.sh '$(TARGET)' $(filter guided,$(PROFILE))

reproduce: ## run `make dist` in two directories, and check that the files are the same
	$(WITH_CYCLONEDX) packaging/reproduce.sh $(TARGET)

release-deps: ## install the tools for ARM packages and the static binary, Rust's libraries for other systems, and cargo-about
	tests/e2e/install.sh release

test-arm: ## build the ARM package, and use it under emulation (root)
	$(NEEDS) release
	$(NEEDS) system
	$(BUILD_TESTED)
	rm -f target/dist/jeton_*_arm64.deb
	PATH=$(CURDIR)/tests/e2e/.tools/zig/bin:$$PATH $(MAKE) deb ARCH=arm64
	tests/e2e/run.sh arm

clean: ## remove build output
	$(CARGO) clean

## Parts of the tiers, and longer runs

test-core: ## run the tests of jeton-core, and of the ledger without its engine
	$(CARGO) test --locked -p jeton-core -p jeton-ledger --no-default-features

e2e: ## test-e2e and test-system in one run
	$(NEEDS) e2e
	$(MAKE) old
	$(TEST_WITH_TOOLS)
	$(TEST_WITH_ROOT)
	$(E2E)

# These files inject faults into real nodes or send generated requests, which takes too long for CI.
E2E_LONG = test_chaos test_disks test_elections test_linearizability test_lost_messages test_openapi test_ordeal
# These are slow, and Rust tests or shorter files cover their decisions.
E2E_LONG += test_nodes_alike test_other_servers test_pasting test_purge

e2e-short: ## e2e without the files of E2E_LONG and the tests marked @long_story
	$(MAKE) e2e STORIES=short E2E_LEAVE_OUT='$(E2E_LONG)'

old: ## build the binary for the tests, and the last release as target/old/jeton unless JETON_OLD names one
	$(BUILD_TESTED)
	$(if $(JETON_OLD),,xtask/old.sh $(RELEASE))

with-jemalloc: ## build the binary for the tests with the packages' allocator. Use it with JETON=target/jemalloc/jeton
	$(CARGO) build $(AS_TESTED)
	install -Dt target/jemalloc target/debug/jeton target/debug/jeton-mint

test-dist: dist ## run the end-to-end tests with the static binary. Select with T, as for test-e2e
	$(NEEDS) e2e
	$(MAKE) old
	JETON=target/dist/jeton $(E2E) $(T)

test-published: ## build the static binary as a release does, and test its downloads, kills and cluster (root)
	$(MAKE) test-dist PROFILE=guided T='test_uses test_downloaders test_issuing test_cluster test_upgrade test_chaos'

SIMULATIONS = simulated_faults_never with_the_shipped_sizes

test-engine: ## the tests of the ledger's engine that `make test` leaves out, except for xtask/slow-engine-tests.txt
	$(TEST) --lib -- raft::tests $(patsubst %,--skip %,$(ENGINE_QUICK) $(ENGINE_SLOW) $(SIMULATIONS))

test-ledger: ## all tests of the ledger's engine, optimized, and the bugs that its models must find
	@# With fewer seeds, the simulation does not check that each kind of fault has happened.
	JETON_SEEDS=1000 $(TEST_OPTIMIZED) --lib raft::tests
	$(MAKE) model PART=finds_each_fault
	$(MAKE) simulate-short

simulate-short: ## 10 simulated runs, unoptimized, so that openraft checks itself at each step
	JETON_SEEDS=10 $(TEST) --lib -- $(SIMULATIONS)

simulate: ## 3,000 simulated runs with failing nodes, disks, networks and clocks: make simulate FIRST=10000 SEEDS=50000
	JETON_FIRST_SEED=$(or $(FIRST),0) JETON_SEEDS=$(or $(SEEDS),3000) \
	    $(TEST_OPTIMIZED) --lib simulated_faults_never

model: ## explore all states of small clusters, and plant bugs in their rules (a few minutes)
	$(TEST_OPTIMIZED) --lib -- --ignored --nocapture --test-threads 1 $(or $(PART),model:: protocol::)

planted: ## plant known bugs in a copy of the sources, and check that the simulation finds each
	python3 -B xtask/planted/run.py $(or $(SEEDS),1000)

planted-sample: ## plant a third of the known bugs
	python3 -B xtask/planted/run.py --sample

crashes: ## cut the power at each operation of a simulated disk, with many outcomes: make crashes SEEDS=60000
	JETON_SEEDS=$(or $(SEEDS),6000) $(TEST_OPTIMIZED) --test ledger_crash \
	    -- --nocapture a_power_failure_at_any_operation

mutants: ## list the changes of a file or directory that no test notices (needs cargo-mutants): make mutants F=crates/jeton-ledger/src/log
	$(CARGO) mutants $(if $(F),--workspace,--package jeton-core --package jeton-ledger) \
	    $(foreach path,$(F:%/=%),--file '$(path)' --file '$(path)/**')

coverage: ## measure what the Rust tests reach of token, ledger and redeem (needs cargo-llvm-cov, and llvm-cov of rustc's LLVM)
	JETON_SEEDS=20 $(CARGO) llvm-cov --locked --workspace --lib --test 'ledger_*' --test 'token_*' --test main \
	    --json --skip-functions --output-path target/coverage.json
	python3 -B xtask/planted/regions.py target/coverage.json

fuzz: ## run the fuzz targets, or one, optimized: make fuzz T=token_text S=60 (needs cargo-fuzz)
	fuzz/smoke.sh $(or $(S),60) $(T)

fuzz-smoke: ## run each fuzz target for 3 seconds, unoptimized; accepts T and S, too
	fuzz/smoke.sh --quick $(or $(S),3) $(T)

fuzz-short: ## fuzz-smoke for tokens, keys, profiles and the ledger, without the long build of the service
	FUZZ_SERVICE=no $(MAKE) fuzz-smoke

chaos: ## run real nodes under 200 faults, and replace or upgrade them meanwhile: make chaos OLD=older/jeton (root)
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

fmt-check: ## check the format of the sources
	$(CARGO) fmt --all --check

lint-layout: ## check the source tree: layers, import cycles, sizes, and the locations of planted bugs
	$(TEST) --test main -- architecture::
	python3 -B xtask/planted/run.py --check

lint-docs: ## check that docs/reference is current, that no link is dead, and that examples can be pasted
	python3 -B xtask/reference.py --check
	python3 -B xtask/links.py
	PYTHONPATH=tests/e2e/harness python3 -B xtask/examples.py

lint-scripts: ## run ruff, mypy, shellcheck and actionlint on all files but those of xtask/exempt.txt
	$(NEEDS) lint
	xtask/lint-scripts.sh

deny: ## check licenses, bans and sources of the dependencies
	@PATH=$$PATH:$$PWD/tests/e2e/.tools/deny/bin; \
	    command -v cargo-deny >/dev/null || tests/e2e/install.sh --check lint && \
	    $(CARGO) deny --locked check bans licenses sources

advisories: ## check the dependencies for known vulnerabilities (needs cargo-deny and the network)
	PATH=$$PATH:$$PWD/tests/e2e/.tools/deny/bin $(CARGO) deny --locked check advisories

check-licenses: ## check that packaging/THIRD-PARTY-LICENSES.txt lists exactly the linked crates
	python3 -B xtask/licenses.py --check

check-generated-licenses: licenses ## check that this file is what cargo-about generates
	git diff --exit-code packaging/THIRD-PARTY-LICENSES.txt

check-core: ## check that the lower crates and the library without features stay small, that no build has test support, and that the ledger builds alone
	@! $(CARGO) tree --locked -p jeton --no-default-features -e normal --prefix none | \
	    grep -E '^(tokio|actix-[a-z]+|rustls|moka|clap) ' || \
	    { echo 'the library depends on the above'; exit 1; }
	@! $(CARGO) tree --locked -p jeton-mint --target all -e normal,build --prefix none | \
	    grep -E '^(tokio|rustls|socket2|cc) ' || \
	    { echo 'jeton-mint must need no async runtime, network or C compiler, but depends on the above'; exit 1; }
	@! $(CARGO) tree --locked -p jeton-redeem -p jeton-api -p jeton-tables -e normal --prefix none | \
	    grep -E '^(actix-[a-z]+|hyper) ' || \
	    { echo 'jeton-redeem, jeton-api and jeton-tables must know no HTTP, but depend on the above'; exit 1; }
	@! $(CARGO) tree --locked -p jeton-mail -p jeton-tables -e normal --prefix none | grep '^jeton-access ' || \
	    { echo 'jeton-mail and jeton-tables must not depend on the above'; exit 1; }
	@$(CARGO) tree --locked -p jeton -e normal --prefix none --target x86_64-unknown-linux-gnu | \
	    grep -q '^tikv-jemallocator ' || { echo 'the default build must have jemalloc'; exit 1; }
	@! $(CARGO) tree --locked -p jeton -e normal --prefix none --format '{p} {f}' | grep test-support || \
	    { echo 'the program has the above, which only tests may have'; exit 1; }
	@# The simulation builds the ledger alone, without the features that other crates enable.
	$(CARGO) check --locked -p jeton-ledger --lib --tests

FEATURE_LIST = $(CARGO) tree --locked $(QUICK) --prefix none --no-dedupe --format '{p} {f}'

check-features: ## check that `make test P=CRATE` reuses the dependencies of `make test`
	@mkdir -p target && $(FEATURE_LIST) | sort -u > target/features.txt
	@for crate in jeton $(notdir $(wildcard crates/*)); do \
	    ! $(FEATURE_LIST) -p $$crate $(SAME_FEATURES) | sort -u | grep -vxFf target/features.txt || \
	    { echo "P=$$crate would rebuild the above: enable their other features in benches/Cargo.toml"; exit 1; }; \
	done

PORTABLE_CHECK = $(CARGO) check --locked --target=x86_64-pc-windows-msvc --target=aarch64-apple-darwin

check-portable: ## check that the library without features and jeton-mint compile for Windows and macOS
	$(NEEDS) release
	$(PORTABLE_CHECK) -p jeton --lib --no-default-features
	$(PORTABLE_CHECK) -p jeton-mint --all-targets

doc: ## build the documentation; warnings are errors
	RUSTDOCFLAGS='-D warnings -A rustdoc::private_intra_doc_links' \
	    $(CARGO) doc --locked --no-deps --document-private-items

package: ## pack the crates, build each from its archive, and document the part for other programs as docs.rs does
	RUSTDOCFLAGS='-D warnings' $(CARGO) doc --locked --no-deps -p jeton --lib --no-default-features
	$(CARGO) package --locked --workspace --exclude jeton-benches

## Generated files

snapshots: ## accept the current output of the commands and the current OpenAPI document
	SNAPSHOTS=overwrite $(TEST) --test main -- cli::
	SNAPSHOTS=overwrite $(TEST) --lib -- the_copy_in_docs the_seeds_of_the_fuzzer
	$(MAKE) reference

reference: ## write the generated pages of docs/reference
	python3 -B xtask/reference.py

licenses: ## write packaging/THIRD-PARTY-LICENSES.txt after a change of dependencies (needs cargo-about)
	PATH=$$PATH:$$PWD/tests/e2e/.tools/about/bin python3 -B xtask/licenses.py

screenshots: ## retake the screenshots in docs/images
	$(NEEDS) e2e
	$(BUILD_TESTED)
	$(PYTHON) xtask/screenshots.py target/debug/jeton

vectors: ## regenerate the token vectors and check that they did not change
	$(CARGO) run --locked --quiet -p jeton --no-default-features --example generate-vectors
	git diff --exit-code tests/vectors

client-options: ## read what clients do with each option: make client-options OPENVPN=DIR OPENVPN3=DIR
	python3 -B xtask/client_options.py $(OPENVPN) $(OPENVPN3)

bots: ## update the names of preview bots from the npm package crawler-user-agents
	dir=$$(mktemp -d) && (cd $$dir && npm pack --silent crawler-user-agents && tar xf *.tgz) && \
		python3 -B xtask/bots.py $$dir/package && rm -r $$dir

## Measurements

BENCH_PROFILE = guided
MEASURED = JETON=$$(realpath $(BUILDS)/$(BENCH_PROFILE)/jeton) $(PYTHON)

bench: bench-deps fastest ## write docs/performance.md (root). Some parts: PARTS="downloads one_node". Other builds: BESIDE="old=PATH"
	$(MEASURED) benches/bench.py --profile $(BENCH_PROFILE) $(PARTS) $(BESIDE:%=--beside %)

bench-revocation: fastest ## the time until a revocation is confirmed, compared with easy-rsa (root)
	$(MEASURED) benches/revocation.py

bench-failover: fastest ## the time without counted links after the leader fails, compared with a single node's restart
	$(MEASURED) benches/failover.py

bench-users: fastest ## compare jobs for 2,000 and 20,000 users; fails above twice the time for one user, or 13 times for all
	$(MEASURED) benches/users.py

bench-minter: ## the size of jeton-mint, and its time for a link compared with minisign and openssl (needs both, and hyperfine)
	$(CARGO) build --release --locked -p jeton-mint
	benches/minter.sh target/release/jeton-mint

bench-idle: fastest ## CPU, wake-ups and disk writes of the three idle processes; takes half an hour (root)
	$(MEASURED) benches/idle.py

fastest:
	$(MAKE) build PROFILE=$(BENCH_PROFILE)

bench-deps: guided-deps ## install nginx, Redis, PostgreSQL, etcd and cfssl, which the benchmarks compare jeton with
	tests/e2e/install.sh bench

bench-smoke-rust: ## run each benchmark that needs no other server for a moment
	$(BUILD_TESTED)
	$(TEST) --bench million --bench operations --bench growth --bench cluster --bench limits

bench-smoke: bench-smoke-rust ## also run bench and bench-users for a moment, to see that they work (root)
	$(NEEDS) bench
	$(PYTHON) benches/bench.py --smoke $(PARTS) $(BESIDE:%=--beside %)
	$(if $(PARTS),,$(PYTHON) benches/users.py --smoke)

instructions: ## count the instructions of the core's operations; fails if one has grown by more than 5 %
	python3 -B benches/instructions.py $(if $(ACCEPT),--accept)

scaling: ## simulate the capacity of a group of nodes from measured costs
	$(CARGO) run --release --locked --quiet -p jeton --no-default-features --example scaling
