## Packages and demos

# Platforms and output directory of `make dist`. DIST_VERSION overrides the version of the source.
# docs/getting-started/install.md has more.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
DIST ?= dist

.PHONY: dist
dist: ## build archives, .deb, .rpm, SBOMs and checksums for PLATFORMS, in DIST (dist)
	CGO_ENABLED=0 $(GO) run -C internal/tools/dist -trimpath . -source "$(CURDIR)" -out "$(DIST)" -platforms "$(PLATFORMS)" \
	  -version "$(DIST_VERSION)" -maintainer "$(MAINTAINER)"

ARCH ?= $(shell $(GO) env GOARCH)
BUILD_IMAGE = deploy/container/build.sh $(BIN)/image/*.tar.gz

.PHONY: image
image: ## build the container image for ARCH, as the OCI archive .bin/scribe-image.tar (needs buildah)
	$(MAKE) dist PLATFORMS=linux/$(ARCH) DIST=$(BIN)/image
	$(BUILD_IMAGE) $(BIN)/scribe-image.tar

.PHONY: demo
demo: build ## store, kill, restart, seal, read back and prove a real tree of files
	$(BIN)/scribe-demo --node $(BIN)/scribe-node --tree "$$($(GO) env GOROOT)/src"

.PHONY: demo-s3
demo-s3: build $(BIN)/versitygw ## run the demo with S3: upload, delete all local segments, read back and prove
	@SCRIBE_TIER_POLICY_MIN_AGE=0 SCRIBE_TIER_POLICY_FETCH_READS=0 $(GO) run ./internal/storage/s3test/run -data '' -port 0 -- \
	  $(BIN)/scribe-demo --cold --node $(BIN)/scribe-node --tree "$$($(GO) env GOROOT)/src"

.PHONY: s3
s3: $(BIN)/versitygw ## run an S3 server with buckets on 127.0.0.1:7070, data in S3DATA (scribe-s3), until Ctrl-C
	@$(GO) run ./internal/storage/s3test/run -data $(S3DATA)
