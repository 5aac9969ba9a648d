# balsa. `make help` lists the targets.

# 0.6.0+3 is three commits after release 0.6, so packages of later commits count as newer.
# Without the history, as in a shallow clone, the count is 0.
RELEASE := $(shell grep '^[0-9a-f]' test/compat/releases | tail -n 1)
VERSION := $(word 2,$(RELEASE)).0+$(shell git rev-list --count $(word 1,$(RELEASE))..HEAD 2>/dev/null || echo 0)
COMMIT  := $(shell git describe --always --dirty --exclude='*' 2>/dev/null || echo unknown)
BINARY  ?= bin/balsa
# Make sets no compiler flags, so it shares Go's cache with plain go commands.
COMMANDS := balsa/cmd/balsa/internal/commands
GOBUILD := go build -ldflags "-s -w -X $(COMMANDS).version=$(VERSION) -X $(COMMANDS).commit=$(COMMIT)"
TOOL    := go tool -modfile=scripts/tools/go.mod
# The packages of our module. The target modules lists the other modules.
PACKAGES := ./...
PREFIX   ?= /usr/local
# Compiled here, because it reads only the Go that it was compiled with. GOLANGCI=path uses another one.
GOLANGCI_VERSION := v2.16.0
GOLANGCI ?= $(CURDIR)/.bin/golangci-lint-$(GOLANGCI_VERSION)/golangci-lint
# Cached findings have absolute paths. In another checkout they would match no exclusion of .golangci.yml.
export GOLANGCI_LINT_CACHE := $(CURDIR)/.bin/golangci-cache
# From conda-forge, because helm takes minutes to compile. HELM=helm uses the one on the PATH.
HELM_VERSION := 4.2.0
HELM     ?= $(CURDIR)/.bin/helm-$(HELM_VERSION)/bin/helm
# The stores of `make archive`. WEED=path and VERSITYGW=path use other programs.
SEAWEEDFS_VERSION := 4.18
VERSITYGW_VERSION := v1.8.0
WEED      ?= $(CURDIR)/.bin/seaweedfs-$(SEAWEEDFS_VERSION)/bin/weed
VERSITYGW ?= $(CURDIR)/.bin/versitygw-$(VERSITYGW_VERSION)/versitygw
# The reference of `make rabbitmq`, from conda-forge. RABBITMQ=prefix uses another one.
RABBITMQ_VERSION := 4.2.5
RABBITMQ  ?= $(CURDIR)/.bin/rabbitmq-$(RABBITMQ_VERSION)
# How long each fuzz target runs.
FUZZTIME ?= 10s
# `make crash`, `make eos` and `make queue` run PLANS plans of each scenario, with ROUNDS rounds of faults.
# With FOR=30m they go on with new seeds until that time has passed.
FOR      ?=
PLANS    ?= $(if $(FOR),1,5)
ROUNDS   ?= 10
SIMFLAGS ?=
KGOFLAGS ?=
SUITEFLAGS ?=
LARGEFLAGS ?=
CONSOLEFLAGS ?=
PROGRAMFLAGS ?=
MOVEFLAGS ?=
ARCHIVEFLAGS ?=
COMPATFLAGS ?=
KUBEFLAGS ?=
SCHEMAFLAGS ?=
FAULT    ?= *
BENCH    ?= --records 1000000 --size 1024 --partitions 12

.DEFAULT_GOAL := build
.PHONY: build install uninstall packages packages-test chart kubernetes compat run test e2e long race lint modules golangci vuln
.PHONY: fmt bench compose cluster demo fuzz clients sqs amqp rabbitmq console kgo suites eos queue hurt archive archive-speed
.PHONY: compose-prepare testcontainers
.PHONY: programs move move-speed schemas examples crash large sim planted race-all ci clean help

build: ## build bin/balsa (set CGO_ENABLED=0 for a static binary, as in the packages)
	$(GOBUILD) -o $(BINARY) ./cmd/balsa

# Under sudo there may be no go. Then it installs what `make` has built before.
install: $(if $(shell command -v go),build) ## install balsa with its manual and completions (PREFIX=/usr/local, DESTDIR)
	deploy/install.sh $(BINARY) "$(DESTDIR)$(PREFIX)"

uninstall: ## remove what `make install` installed; data stays
	deploy/install.sh --remove "$(DESTDIR)$(PREFIX)"

packages: build ## build archives, .deb, .rpm, container images and the Helm chart into dist/
	VERSION=$(VERSION) COMMIT=$(COMMIT) deploy/packages.sh

chart: build $(filter $(CURDIR)/.bin/%,$(HELM)) ## render the Helm chart and check it (needs micromamba, or HELM=helm)
	$(HELM) lint --strict deploy/helm/balsa
	HELM=$(HELM) $(SUITE) -timeout $(TIMEOUT) -tags chart ./test/deploy

kubernetes: $(filter $(CURDIR)/.bin/%,$(HELM)) ## install the chart and image of dist/ in the Kubernetes of CONTEXT=name (see test/engines/README.md)
	CONTEXT='$(CONTEXT)' LOAD='$(LOAD)' HELM=$(HELM) $(SUITE) -tags kubernetes -parallel 3 -v ./test/kubernetes $(KUBEFLAGS)

$(CURDIR)/.bin/helm-$(HELM_VERSION)/bin/helm:
	micromamba create -qy -p $(CURDIR)/.bin/helm-$(HELM_VERSION) -c conda-forge kubernetes-helm=$(HELM_VERSION)

# After this target, the next two need no network.
compose-prepare: ## download the libraries of make compose and make testcontainers (needs Python and Maven)
	go mod download
	go -C examples/testcontainers/go mod download
	test/examples/venv.sh testcontainers examples/testcontainers/python/requirements.txt
	mvn -q -B -f examples/testcontainers/java/pom.xml test -Dgroups=nothing

compose: ## run the Compose files with real clients (needs Docker with Compose, Python, and their ports free)
	$(SUITE) -timeout $(TIMEOUT) -tags compose -run Compose ./deploy/image

testcontainers: ## start the image with Testcontainers for Go, Java and Python (needs Docker, Python and Maven)
	$(SUITE) -timeout $(TIMEOUT) -tags compose -run Testcontainers ./deploy/image

packages-test: ## install each package in a throwaway copy of this machine and use it (needs root)
	deploy/test.sh

run: build ## serve Kafka on localhost:9092, SQS on :9324, AMQP on :5672, schemas on :8081, the console on :9292; data in ./data
	./bin/balsa server --sqs-listen localhost:9324 --amqp-listen localhost:5672 --registry-listen localhost:8081

# For each package. Go's ten minutes are too short for a slow machine.
TIMEOUT ?= 1h
# Many tests wait for elections and fsyncs, so more of them run at once than there are cores.
# With fewer garbage collections, linking and testing take a fifth less time. The target lint runs vet.
GOTEST := GOGC=300 go test -vet=off -timeout $(TIMEOUT) -p 4 -parallel 8
# These take longest, so they start first.
SLOW := ./raft ./cmd/balsa/... ./server
# For tests of the binary. Go would reuse their results although the binary has changed.
SUITE := BALSA_BINARY=$(CURDIR)/bin/balsa go test -count 1 -vet=off -timeout 0

test: ## run the unit tests, the random ones with few seeds, and the binary once on three nodes
	$(GOTEST) -short $(SLOW) $(PACKAGES)

e2e: build ## run the end-to-end tests, the commands of the manual, and a program that embeds balsa
	$(SUITE) -timeout $(TIMEOUT) -tags e2e -short -parallel 4 $(addprefix ./test/,e2e teams rules amqp acl conversation)
	$(SUITE) -timeout $(TIMEOUT) -tags e2e -parallel 6 -run '^Test(Cut|Remedies|RestoreOfAMQP)' \
		$(addprefix ./cmd/balsa/internal/,commands backupcmd)
	cd test/embedding && $(GOTEST) ./...

long: build ## run the tests that make test and make e2e shorten, at full length
	$(SUITE) -timeout $(TIMEOUT) -tags e2e $(sort $(dir $(addprefix ./,$(shell git grep -l testing.Short '*.go'))))

RACE := CGO_ENABLED=1 $(GOTEST) -race -short -p 3 -parallel 4
# Packages that start no goroutine, and the tools of tests.
NO_RACE := /(test/.*|deploy/.*|protocol|rules/(filter|queueing|routing|schedule)|server/config|coordinator/(group|streams|txn))$$

race: ## run the unit tests under the race detector, except those in test/slow-under-race
	$(RACE) -skip "^($$(grep ^Test test/slow-under-race | paste -sd '|' -))$$" \
		$$(go list $(SLOW) $(PACKAGES) | grep -vE '$(NO_RACE)')

# Not test/arch, which only reads the source, nor test/smoke, whose binary has no detector.
race-all: ## run all unit tests under the race detector
	$(RACE) $$(go list $(SLOW) $(PACKAGES) | grep -vE '/test/(arch|smoke)$$')

lint: golangci ## check the Go code, the shell scripts and the examples (needs npm and Maven)
	@unformatted=$$($(TOOL) gofumpt -l $$(git ls-files -co --exclude-standard '*.go')); \
		if [ -n "$$unformatted" ]; then echo "not formatted, run 'make fmt':"; echo "$$unformatted"; exit 1; fi
	go mod tidy -diff
	go test ./test/arch
	scripts/shellcheck.sh
	test/examples/lint.sh

modules: ## check the modules with dependencies of their own: drivers for Chromium, NATS and RabbitMQ, sarama, and Confluent's client
	for module in test/clients/sarama test/amqp/clients/go test/bench/queue test/console test/embedding examples examples/testcontainers/go; do (cd $$module && go vet ./...) || exit 1; done
	cd test/schemas/go && CGO_ENABLED=1 go vet ./...
	cd test/bench/queue && go test ./...

golangci: $(filter $(CURDIR)/.bin/%,$(GOLANGCI)) ## run vet, staticcheck and the other linters of .golangci.yml
	$(GOLANGCI) run $(PACKAGES)
	cd examples && $(GOLANGCI) run ./...
	cd examples/testcontainers/go && $(GOLANGCI) run ./...

$(CURDIR)/.bin/golangci-lint-$(GOLANGCI_VERSION)/golangci-lint:
	GOBIN=$(@D) go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)

vuln: ## look for known vulnerabilities in what the binary calls (needs the network)
	$(TOOL) govulncheck ./cmd/balsa

fmt: ## format all Go files
	$(TOOL) gofumpt -w $$(git ls-files -co --exclude-standard '*.go')

bench: build ## measure three fresh nodes on this machine (BENCH="flags of balsa bench produce")
	scripts/bench.sh $(BENCH)

cluster: build ## start three nodes; stop them with scripts/cluster.sh down
	scripts/cluster.sh up

demo: build ## tell the stories of the README, of a log and of queues, and check them
	scripts/demo.sh
	scripts/queue-demo.sh

fuzz: ## run each fuzz target for FUZZTIME (quick: as CI does)
	scripts/fuzz.sh $(FUZZTIME)

clients: build ## run real Kafka clients in six languages against three nodes
	test/clients/run.sh $(if $(CI),--strict --calm)

sqs: build ## run boto3, the AWS SDKs for JavaScript and Java, and Celery against three nodes
	test/sqs/run.sh $(if $(CI),--strict)

amqp: build ## run eight clients of RabbitMQ against three nodes
	test/amqp/clients/run.sh $(if $(CI),--strict)

rabbitmq: $(filter $(CURDIR)/.bin/%,$(RABBITMQ)) ## check the transcripts of AMQP with a real RabbitMQ (needs micromamba)
	RABBITMQ=$(RABBITMQ) go test -tags rabbitmq -count 1 -vet=off ./test/amqp -run TestRabbitMQ

$(CURDIR)/.bin/rabbitmq-$(RABBITMQ_VERSION):
	micromamba create -qy -p $@ -c conda-forge rabbitmq-server=$(RABBITMQ_VERSION)

console: build ## look at the web console with headless Chromium (CONSOLEFLAGS="-images FOLDER" saves a screenshot of each page)
	cd test/console && BALSA_BINARY=$(CURDIR)/bin/balsa go test -count 1 -timeout 14m -v . $(CONSOLEFLAGS)

kgo: build ## run franz-go's own integration tests against three nodes (KGOFLAGS="flags of test/suites")
	$(SUITE) -tags suites -v ./test/suites -run TestFranzGo $(KGOFLAGS)

suites: build ## run sarama's and kafka-go's own tests, each against three nodes (SUITEFLAGS="flags of test/suites")
	$(SUITE) -tags suites -v ./test/suites -run 'TestSarama|TestKafkaGo' $(SUITEFLAGS)

hurt: build ## send one node of 4 GiB what could hurt it, while another client works
	$(SUITE) -tags hurt -timeout 5m -v ./test/hurt -run TestHurt

# ARCHIVEFLAGS=-short has fewer faults, no versitygw and no Java.
ARCHIVELONG := $(if $(filter -short,$(ARCHIVEFLAGS)),,yes)
archive: build $(filter $(CURDIR)/.bin/%,$(WEED) $(if $(ARCHIVELONG),$(VERSITYGW))) ## try tiered topics and restores with SeaweedFS, versitygw and a folder (needs micromamba; ARCHIVEFLAGS="flags of test/archive")
	WEED=$(WEED) VERSITYGW=$(VERSITYGW) $(SUITE) -tags archive -parallel 4 -v ./test/archive $(ARCHIVEFLAGS)
	$(if $(ARCHIVELONG),WEED=$(WEED) $(SUITE) -tags 'archive programs' -v ./test/programs -run TestArchive)

archive-speed: build $(filter $(CURDIR)/.bin/%,$(WEED)) ## measure producing and replay with an archive (ARCHIVEFLAGS="flags of test/archive/speed")
	WEED=$(WEED) $(SUITE) -tags archive -v ./test/archive/speed $(ARCHIVEFLAGS)

$(CURDIR)/.bin/seaweedfs-$(SEAWEEDFS_VERSION)/bin/weed:
	micromamba create -qy -p $(CURDIR)/.bin/seaweedfs-$(SEAWEEDFS_VERSION) -c conda-forge seaweedfs=$(SEAWEEDFS_VERSION)

$(CURDIR)/.bin/versitygw-$(VERSITYGW_VERSION)/versitygw:
	GOBIN=$(@D) go install github.com/versity/versitygw/cmd/versitygw@$(VERSITYGW_VERSION)

programs: build ## run Kafka Streams, Flink, Connect, MirrorMaker 2 and console tools on three nodes (PROGRAMFLAGS="flags of test/programs")
	$(SUITE) -tags programs -v ./test/programs -skip ^TestMove $(PROGRAMFLAGS)

move: build ## mirror Apache Kafka 4.4, 3.9 and 2.8 under load and kills, promote, and let consumers and Flink go on
	$(SUITE) -tags programs -parallel 1 -v ./test/programs -run ^TestMove $(PROGRAMFLAGS)

move-speed: build ## measure `balsa mirror run` beside MirrorMaker 2 (MOVEFLAGS="flags of test/bench")
	BALSA_BINARY=$(CURDIR)/bin/balsa go run ./test/bench -run mirror $(MOVEFLAGS)

schemas: build ## try the schema registry with six clients, with the verdicts of Apache Avro, and under kills (SCHEMAFLAGS="flags of test/schemas")
	test/schemas/install.sh
	$(SUITE) -timeout $(TIMEOUT) -tags schemas -parallel 2 -v ./test/schemas $(SCHEMAFLAGS)

examples: build ## run the clients and the shop of examples/, and check their results
	BALSA_BINARY=$(CURDIR)/bin/balsa test/examples/clients.sh
	BALSA_BINARY=$(CURDIR)/bin/balsa test/examples/shop.sh

compat: build ## try the data of all releases, and the programs of the last (COMPATFLAGS=-last: only the last release)
	$(SUITE) -tags compat -v ./test/compat $(COMPATFLAGS)

# One plan at a time, because each has a load for two cores.
REAL = BALSA_BINARY=$(CURDIR)/bin/balsa go run ./test/sim -parallel 1 -count $(PLANS) -rounds $(ROUNDS) \
	$(if $(FOR),-for $(FOR)) $(if $(SEED),-seed $(SEED)) -real $(or $(SCENARIO),$@) $(SIMFLAGS)

crash: build ## kill, pause and power-fail nodes under load (needs FUSE; FOR=30m, PLANS, ROUNDS, SCENARIO, SEED)
	$(SUITE) -tags crash ./test/powercut
	$(REAL)

eos: build ## prove exactly-once processing while workers and nodes are killed (FOR and so on, as for crash)
	$(REAL)

queue: build ## prove queue mode while workers and nodes are killed (FOR and so on, as for crash)
	$(REAL)

large: build ## check memory, space and start-up time with large amounts (LARGEFLAGS="flags of test/large")
	$(SUITE) -tags large -v ./test/large $(LARGEFLAGS)

sim: ## simulate clusters under faults with new seeds (SEED=n repeats one; SIMFLAGS="flags of test/sim")
	go run ./test/sim $(if $(SEED),-seed $(SEED)) $(SIMFLAGS)

planted: ## require that each fault of test/sim/undone fails its checks (FAULT=pattern selects some)
	go run ./test/sim -undone '$(FAULT)' $(SIMFLAGS)

ci: ## run the checks that every change must pass
	.ci/run

clean: ## remove what was built; data stays
	rm -rf bin .bin dist

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
