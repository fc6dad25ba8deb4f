# SPDX-License-Identifier: MIT
# A front door to Meson: `make run` gives a mounted volume, `make test` proves the tree.
.DEFAULT_GOAL := all
.PHONY: all run stop demo test test-all test-rest test-slice test-machines coverage mutants upgrade chaos accidents reconcile guest kubernetes arm64 image manifests sim stable planted determinism bench failover fuzz soak clean install uninstall deb bundle test-bundle format lint sanitize tsan deps help

BUILD  := build
HOME_DIR := $(CURDIR)/.pactfs
MOUNT  := $(CURDIR)/mnt
PACTFS := $(BUILD)/pactfs
JOBS   := $(shell nproc 2>/dev/null || echo 2)

all: ## build build/pactfs, without tests
	@scripts/deps build
	@scripts/build $(BUILD) pactfs

run: ## start a volume in this folder, mounted at ./mnt
	@[ -x $(PACTFS) ] && $(PACTFS) status "$(HOME_DIR)" >/dev/null 2>&1 || $(MAKE) --no-print-directory all
	@$(PACTFS) up "$(HOME_DIR)" --mount "$(MOUNT)"

demo: all ## three nodes on this machine, a volume with three copies, mounted at ./demo
	@$(PACTFS) demo

stop: ## unmount and stop what `make run` started
	@if [ -x $(PACTFS) ]; then $(PACTFS) down --force "$(HOME_DIR)"; else echo "nothing is built, so nothing runs"; fi

test: ## the quick tests, in minutes; ends with "N passed, N failed"
	@scripts/deps build test
	@scripts/test --quick

test-all: ## every test, also under the sanitizers
	@scripts/deps build test all
	@scripts/test

test-rest: ## test-all without the tests that `make test` runs in the same build
	@scripts/deps build test all
	@scripts/test --only rest

test-slice: ## a quarter of test-rest, and what the gate always runs; SLICE=1 to 4
	@scripts/deps build test all
	@scripts/test --slice "$(SLICE)"

test-machines: ## a real guest that is suspended, paused and reset, and 60 power cuts; needs root
	@scripts/deps build test all emulator
	@scripts/test --only machines

chaos: all ## real cells of every preset under faults, then outages, transactions, jobs, watchers, standbys and accidents; CHAOS=--help lists the options
	@scripts/deps build test all $(if $(CHAOS),,chaos)
	@tests/chaos/chaos.py --pactfs $(PACTFS) --logs $(BUILD)/chaos-logs $(CHAOS)
	@$(if $(CHAOS),,tests/chaos/outages.py --pactfs $(PACTFS))
	@$(if $(CHAOS),,PACTFS=$(CURDIR)/$(PACTFS) tests/chaos/transactions.py)
	@$(if $(CHAOS),,tests/chaos/jobs.py --pactfs $(PACTFS))
	@$(if $(CHAOS),,PACTFS=$(CURDIR)/$(PACTFS) tests/chaos/watchers.py)
	@$(if $(CHAOS),,PACTFS=$(CURDIR)/$(PACTFS) tests/chaos/standby.py Losses)
	@$(if $(CHAOS),,tests/chaos/accidents.py --pactfs $(PACTFS) $(ACCIDENTS))

accidents: all ## 100 rounds of accidents, recovered by pactfs doctor; ACCIDENTS=--help lists the options
	@scripts/deps build test all
	@tests/chaos/accidents.py --pactfs $(PACTFS) $(ACCIDENTS)

reconcile: all ## random commands on both sides of a partition, 2,000 histories for each scheme; RECONCILE=--help lists the options
	@scripts/deps build test
	@tests/chaos/reconcile.py --pactfs $(PACTFS) $(RECONCILE)

upgrade: ## beside the previous release, built from git or named in PACTFS_RELEASED: mixed cells, and upgrades under load; UPGRADE=NAME runs one test
	@scripts/deps build test all
	@tests/compat/with_release.py --build
	@scripts/test --only upgrade $(UPGRADE)

guest: ## what needs QEMU: mounts at boot, the NFS server, live migration
	@scripts/deps build test all guest
	@scripts/build $(BUILD) product
	@for test in tests/guest/*_test.py; do PACTFS_BUILD=$(CURDIR)/$(BUILD) "$$test" || exit; done

arm64: ## cross-build, and run the unit tests and the stored volumes under qemu-user; needs root
	@scripts/deps build test arm64
	@scripts/arm64

kubernetes: ## the image and the manifests on a real Kubernetes, whose programs must be in PATH; needs root
	@scripts/kubernetes $(BUILD)

bench: all ## measure beside the peers, and write docs/reference/benchmarks.md; needs root and an idle machine
	@scripts/deps build test bench guest
	@scripts/build $(BUILD) tests/cell/contention tests/cell/cell_tool
	@bench/report.py $(BENCH)

failover: all ## machines that fail, TRIALS of them (default 100), CELLS at a time: how long programs wait
	@scripts/deps build test
	@bench/failover.py --trials $(or $(TRIALS),100) --cells $(or $(CELLS),1)

fuzz: ## the decoders under libFuzzer, FUZZ_SECONDS each (default 60)
	@scripts/deps build test fuzz
	@scripts/fuzz

sim: all ## search for new faults of strong, for MINUTES (default 10); SIM=--help lists the other subjects
	@scripts/search $(MINUTES:%=--minutes %) $(SIM)

planted: ## measure the search: the number of runs in which it finds each planted fault
	@scripts/deps build test
	@scripts/build $(BUILD) tests/sim/pactfs-instrumented
	@tests/sim/planted.py $(BUILD)/tests/sim/pactfs-instrumented $(PLANTED)

stable: all ## does this commit meet the README's criterion for PRESET (default strong)? Needs root, and three hours
	@scripts/stable --build $(BUILD) $(PRESET)
coverage: ## the simulator's line coverage by folder; COVERAGE=--help lists the options
	@scripts/deps build test
	@scripts/coverage $(COVERAGE)

mutants: ## search again for the seeds that catch the mutants, and note them in tests/sim
	@scripts/deps build test
	@scripts/build $(BUILD) build.ninja
	@meson test -C $(BUILD) --suite mutants --test-args=--note --timeout-multiplier 0 --print-errorlogs

determinism: ## the same seeds give the same runs, from both compilers
	@scripts/deps build test fuzz
	@scripts/build $(BUILD)
	@tests/sim/determinism.py $(PACTFS) .

soak: ## the long versions of all tests, for hours; with HOURS=n the scenarios for so long, and every mark
	@scripts/deps build test all
	@if [ -n "$(HOURS)" ]; then scripts/soak $(HOURS); else tests/compat/with_release.py --build && scripts/test --soak; fi

sanitize: ## unit and fuzz tests and one real cell, under AddressSanitizer and UBSan
	@scripts/deps build test all
	@scripts/test --only sanitize

tsan: ## a real cell with large transfers and volume threads, under ThreadSanitizer; needs root
	@scripts/deps build test all
	@scripts/build $(BUILD) tests/cell/cell_tool
	@PACTFS_SOAK=1 PYTHONPATH=tests CELL_TOOL=$(CURDIR)/$(BUILD)/tests/cell/cell_tool tests/tools/thread_sanitizer.py $(BUILD)

lint: ## style, purity, the usual linters and cppcheck
	@scripts/deps build test lint
	@scripts/lint

format: ## clang-format every C file in place
	@scripts/deps lint
	@git ls-files '*.c' '*.h' | xargs clang-format -i

install: all ## install under PREFIX (default /usr/local), honouring DESTDIR
	@meson configure $(BUILD) -Dprefix=$(or $(PREFIX),/usr/local)
	@scripts/build $(BUILD) product
	@meson install -C $(BUILD) --no-rebuild

uninstall: ## take away what make install has put there
	@ninja -C $(BUILD) uninstall

deb: ## packages for Debian, in deb/
	@scripts/deps build deb
	@scripts/deb

bundle: ## a tar file, a .deb and an .rpm with all libraries and etcd, in build/bundle
	@scripts/deps build bundle
	@scripts/build $(BUILD) product
	@scripts/bundle $(BUILD)

test-bundle: bundle ## the bundle on Debian 11, 12 and 13, under systemd, and on Linux 5.10; needs root; BUNDLE=NAME runs one test
	@scripts/deps build test deb machines guest
	@scripts/build $(BUILD) tests/posix/posix tests/posix/fsx
	@for test in tests/bundle/$(or $(BUNDLE),*)_test.py; do PACTFS_BUILD=$(CURDIR)/$(BUILD) "$$test" || exit; done

image: all ## an OCI image, in build/pactfs-image.tar
	@scripts/deps image
	@scripts/image $(PACTFS) $(BUILD)/pactfs-image.tar

manifests: ## the Helm chart as an archive, and rendered for kubectl, in build/kubernetes; needs Helm
	@scripts/manifests $(BUILD)/kubernetes

deps: ## install every Debian package that any target needs
	@scripts/deps build test all bench chaos fuzz lint

clean: ## remove what was built; volumes (.pactfs, mnt) stay
	@if [ -x $(PACTFS) ] && [ -d "$(HOME_DIR)" ]; then $(PACTFS) down --force "$(HOME_DIR)"; fi
	rm -rf $(BUILD) build-asan build-coverage build-releases build-fuzz build-arm64

help: ## this list
	@sed -n 's/^\([a-z-]*\):[^#]*## \(.*\)/  make \1\t\2/p' Makefile | expand -t 18
