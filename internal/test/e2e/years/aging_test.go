//go:build years

package years

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var segmentsFlag = flag.Int("segments", 480, "old segments of the aged ledger; five years at 100 payments per second make 480")

const (
	youngSegments      = 48
	paymentsPerSegment = 1000
	measuredPayments   = 1000
)

// TestPaymentsInAnOldLedger counts what payments cost after half a year and after five years.
func TestPaymentsInAnOldLedger(t *testing.T) {
	h := startHistory(newCluster(t, programs()))
	var cpuTimes []time.Duration
	for _, segments := range []int{youngSegments, *segmentsFlag} {
		h.age(segments-h.segments, paymentsPerSegment)
		h.restart()
		h.awaitSettled()
		cpuTimes = append(cpuTimes, h.countNewPayments(h.first))
		h.countColdRequests()
		h.repeatOldPayments(h.first)
		h.countNightlyCheck()
	}
	t.Logf("the node's CPU time for a new payment: %v, and then %v", cpuTimes[0], cpuTimes[1])

	newcomer := h.join()
	h.countNewPayments(newcomer)
	h.repeatOldPayments(newcomer)
	h.payDuringOutage()
}

// countNewPayments checks the reads for new ids, and returns the member's CPU time for each.
func (h *history) countNewPayments(m *member) time.Duration {
	const cpuSeconds, lookupPages = "process_cpu_seconds_total", "scribe_ledger_lookup_pages_total"
	tenant := h.newTenant(m)
	pay := func(n int) {
		for range n {
			_, err := tenant.SubmitTransfer(h.t.Context(), h.nextPayment())
			testkit.NoError(h.t, err)
		}
	}
	pay(100) // makes the accounts active
	storeReads, pages, cpu := h.s3.DataReads.Load(), h.metric(m, lookupPages), h.metric(m, cpuSeconds)
	pay(measuredPayments)
	cpu = h.metric(m, cpuSeconds) - cpu
	storeReads = h.s3.DataReads.Load() - storeReads
	h.wantAtMost(fmt.Sprint("store reads for a new id at node ", m.id), float64(storeReads)/measuredPayments, 0.01)
	h.wantAtMost("local reads for it", (h.metric(m, lookupPages)-pages)/measuredPayments, 3)
	return time.Duration(cpu / measuredPayments * float64(time.Second))
}

// countColdRequests checks that the store reads of a billing run and of a statement overlap.
func (h *history) countColdRequests() {
	tenant := h.newTenant(h.first)
	var bills []client.Transfer
	for i := range 200 {
		bill := h.nextPayment()
		bill.Adds[0].Key = dormantAccount(i * (h.old / dormantEvery) / 200)
		bills = append(bills, bill)
	}
	trips := h.s3.CountRoundTrips(func() { h.wantOutcomes(tenant, bills, client.TransferApplied) })
	h.wantAtMost("round trips for 200 dormant accounts", float64(trips), 20)

	lines := 0
	trips = h.s3.CountRoundTrips(func() {
		for _, err := range tenant.Statement(h.t.Context(), saver, client.StatementOptions{Limit: 100}) {
			testkit.NoError(h.t, err)
			lines++
		}
	})
	if lines != 100 {
		h.t.Errorf("the statement has %d lines", lines)
	}
	h.wantAtMost("round trips for a statement of 100 lines", float64(trips), 20)
}

// countNightlyCheck compares what the first and the second incremental check read from the archive.
func (h *history) countNightlyCheck() {
	state := filepath.Join(h.t.TempDir(), "fsck.state")
	var bytes [2]int64
	for night := range bytes {
		before := h.s3.DataBytes.Load()
		h.scribe("", "fsck", "--bucket", h.Archive(), "--incremental", state)
		bytes[night] = h.s3.DataBytes.Load() - before
	}
	h.wantAtMost("share of the old data that a nightly check reads", float64(bytes[1])/float64(bytes[0]), 0.02)
}

// repeatOldPayments sends a payment of every segment again.
func (h *history) repeatOldPayments(m *member) {
	var repeated []client.Transfer
	for n := 0; n < h.old; n += paymentsPerSegment - 3 {
		repeated = append(repeated, oldPayment(n))
	}
	h.wantOutcomes(h.newTenant(m), repeated, client.TransferAppliedBefore)
}

// payDuringOutage restarts the members without the store, and pays with new clients.
func (h *history) payDuringOutage() {
	h.s3.IsDown.Store(true)
	defer h.s3.IsDown.Store(false)
	h.restart()
	for _, m := range h.members {
		tenant, failures := h.newTenant(m), 0
		for range measuredPayments {
			if _, err := tenant.SubmitTransfer(h.t.Context(), h.nextPayment()); err != nil {
				h.t.Log(err)
				failures++
			}
			if failures > measuredPayments/100 {
				break // each can take the deadline of a cold read
			}
		}
		h.wantAtMost(fmt.Sprint("share of payments that fail without the store at node ", m.id), float64(failures)/measuredPayments, 0.01)

		result, err := tenant.SubmitTransfer(h.t.Context(), oldPayment(h.old/2))
		if !client.IsCode(err, client.CodeColdUnavailable) || client.Refused(err) {
			h.t.Errorf("an old id is repeated without the store: %+v, %v", result, err)
		}
	}
}

// TestBytesPerOldPayment compares two ledgers with equally many segments, which cancels the fixed costs.
func TestBytesPerOldPayment(t *testing.T) {
	const segments, fewer, more = 8, 5000, 20_000
	var disk, download []int64
	var h *history
	for _, paymentsEach := range []int{fewer, more} {
		h = startHistory(newCluster(t, programs(), "SCRIBE_LIMITS_MEMORY_BYTES=2GiB", "SCRIBE_STORAGE_SEAL_BYTES=64MiB"))
		h.age(segments, paymentsEach)
		disk = append(disk, h.sumKeptBytes())
		before := h.s3.DataBytes.Load()
		h.join()
		download = append(download, h.s3.DataBytes.Load()-before)
		if paymentsEach == fewer {
			h.checkThinLedger()
		}
	}
	const further = segments * (more - fewer)
	h.wantAtMost("bytes on disk for an old payment", float64(disk[1]-disk[0])/further, 25)
	h.wantAtMost("bytes that a new member downloads for it", float64(download[1]-download[0])/further, 25)
}

// sumKeptBytes returns the size of the first member's data directory. It leaves out the log and the
// manifest with its idempotency window, which have limits.
func (h *history) sumKeptBytes() (sum int64) {
	err := filepath.Walk(h.firstDisk.Outside("data"), func(_ string, info fs.FileInfo, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // a temporary file
		case err != nil:
			return err
		case info.Name() == "wal":
			return filepath.SkipDir
		case info.Mode().IsRegular() && info.Name() != "MANIFEST":
			sum += info.Size()
		}
		return nil
	})
	testkit.NoError(h.t, err)
	return sum
}

// checkThinLedger runs the operator's jobs on members with thin tails, and restores the ledger onto a
// crowded disk, which gets thin tails too. It ends the cluster.
func (h *history) checkThinLedger() {
	h.audit()
	h.scribe("admin", "scrub")
	backup := filepath.Join(h.t.TempDir(), "backup")
	h.scribe("admin", "backup", backup)
	h.scribe("", "fsck", "--bucket", backup)
	for _, m := range h.members {
		m.Stop()
	}
	h.scribe("", "fsck", h.firstDisk.Outside("data"))

	restored := *h
	restored.cluster = &cluster{Production: h.Rehearsal(), t: h.t, s3: h.s3, adminKey: h.adminKey, binDir: h.binDir, env: h.env}
	disk := e2e.MountSmallDisk(h.t, agedDisk)
	restored.scribe("", "tier", "copy", backup, restored.Archive())
	restored.addMember(disk.Inside("data"), disk.Enter, "--restore-from", restored.Archive())
	restored.awaitSettled()
	restored.awaitHealth()
	restored.scribe("admin", "disaster", "done", "access")
	restored.repeatOldPayments(restored.members[0])
}
