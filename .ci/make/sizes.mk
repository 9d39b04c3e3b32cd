# Which Go tests belong to `make test`, and which to `make test-slow`.

# These packages and tests take the most CPU time, or need the S3 server, which is slow to build.
SLOW_PACKAGES := $(SIM)/regional ./internal/test/model ./tier/objstore/s3store \
  ./embedded ./internal/admin/fsck ./internal/admin/reconcile ./bench/% ./examples/% $(E2E)/forward $(E2E)/gateway
SLOW_TESTS := TestCrashAtEveryStepOfStart TestCrashAtEveryStepOfRestore TestFullMemberRecoversAfterOutage \
  TestLedgerOutgrowsUnequalDisks TestScrubRespectsRate TestSnapshotFitsSmallerDisk TestPortable \
  TestMatrixDetectsWrongPermissions TestCopyThroughThrottledBucket TestRestore TestRestoreErrors TestTierOnS3 TestStoreChecks \
  TestStrandedFollowerRecovers TestFullFollowerVotes TestFullFollowerPausesCompactionsForAWhile
# The tests in files named *_node_test.go start real nodes, and are slow as well.
NODE_TEST_FILES := $(wildcard */*_node_test.go internal/*/*/*_node_test.go)
NODE_TESTS := $(filter-out func,$(shell grep -ohE '^func Test[[:alnum:]_]+' $(NODE_TEST_FILES) /dev/null))
SLOW_PATTERN := ($(subst $() ,|,$(SLOW_TESTS) $(NODE_TESTS)))

ALL_PACKAGES = $(patsubst $(shell $(GO) list -m)/%,./%,$(shell $(GO) list ./...))
CI_PACKAGES = $(filter-out $(E2E)/% $(SIM),$(ALL_PACKAGES)) $(E2E)/smoke $(E2E)/forward $(E2E)/gateway
QUICK_PACKAGES = $(filter-out $(SLOW_PACKAGES),$(CI_PACKAGES))
WITH_SLOW_TESTS = $(sort $(dir $(shell grep -lE '^func $(SLOW_PATTERN)[^[:alnum:]]' $(wildcard $(QUICK_PACKAGES:%=%/*_test.go)))))

# go vet would type-check every dependency again, and `make lint` runs it. With GOGC, the compiler and the
# linker trade memory for time. Many tests mostly wait, so at least four packages run at a time.
GO_TEST = GOGC=400 $(GO) test -vet=off -p $(shell cores=$$(getconf _NPROCESSORS_ONLN); echo $$((cores > 4 ? cores : 4)))
