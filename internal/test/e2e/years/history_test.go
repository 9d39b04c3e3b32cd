//go:build years

package years

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	// One old payment in dormantEvery is from an account that is never used again, and the next one is
	// from the saver's account.
	dormantEvery = 200
	saver        = "shop/balances/saver"
)

// agedSettings compress years into minutes. A large reserve takes the place of the data of those years,
// so that the disk is always crowded. Old segments have their full size, so nothing compacts them. The
// scrubber and the range cache are off, because they would blur the counts.
var agedSettings = []string{
	"SCRIBE_STORAGE_DISK_RESERVE_BYTES=2500MiB",
	"SCRIBE_IDEMPOTENCY_RETENTION=1s",
	noCompaction,
	"SCRIBE_TIER_SCRUB_BYTES_PER_SECOND=0",
	"SCRIBE_TIER_CACHE_BYTES=0",
	"SCRIBE_TIER_POLICY_FETCH_READS=0",
	"SCRIBE_TIER_POLICY_INTERVAL=2s",
}

const agedDisk = "4g"

// A history is a ledger of one member, whose old payments are in evicted segments with thin tails.
type history struct {
	*cluster
	first           *member
	firstDisk       *e2e.SmallDisk
	admin, loader   *client.Client
	segments        int // of old payments
	old, newPayment int // the numbers of old and of new payments so far
}

func startHistory(c *cluster) *history {
	h := &history{cluster: c, firstDisk: e2e.MountSmallDisk(c.t, agedDisk)}
	c.env = slices.Concat(agedSettings, c.env)
	c.addMember(h.firstDisk.Inside("data"), h.firstDisk.Enter, "--bootstrap")
	c.awaitHealth()
	c.scribe("admin", "key", "add", "shop", "--tenant", "shop", "--to", c.File("shop.key"))
	h.first = c.members[0]
	h.admin = c.newClient(h.first, client.Options{Key: c.adminKey, AttemptTimeout: patience})
	// The loader writes the same entries as a verifying client, but waits for no proof.
	h.loader = c.newClient(h.first, client.Options{Key: c.Secret("shop"), CommitAdds: true})
	return h
}

func dormantAccount(n int) string { return scatteredKey("shop/balances/dormant-", n) }

func oldPayment(n int) client.Transfer {
	transfer := payment(n)
	switch n % dormantEvery {
	case 0:
		transfer.Adds[0].Key = dormantAccount(n / dormantEvery)
	case 1:
		transfer.Adds[0].Key = saver
	}
	return transfer
}

// nextPayment returns a payment between two active accounts, with an id that was never used.
func (h *history) nextPayment() client.Transfer {
	h.newPayment++
	transfer := payment(0)
	transfer.Key = scatteredKey("shop/payments/", -h.newPayment)
	return transfer
}

// age adds segments of old payments, and waits until they are evicted and thin.
func (h *history) age(segments, paymentsEach int) {
	h.t.Helper()
	for range segments {
		list := make([]client.Transfer, paymentsEach)
		for i := range list {
			list[i] = oldPayment(h.old + i)
		}
		h.old += paymentsEach
		h.wantOutcomes(h.loader, list, client.TransferApplied)
		h.seal()
	}
	// A segment is old once a sealed entry is newer by idempotency.retention.
	time.Sleep(1100 * time.Millisecond)
	var recent []client.Transfer
	for range 100 {
		recent = append(recent, h.nextPayment())
	}
	h.wantOutcomes(h.loader, recent, client.TransferApplied)
	h.seal()
	_, err := h.admin.Tier(h.t.Context(), true)
	testkit.NoError(h.t, err)
	h.segments += segments
	h.awaitSettled()
}

func (h *history) seal() {
	h.t.Helper()
	_, err := h.admin.Seal(h.t.Context())
	testkit.NoError(h.t, err)
}

// awaitSettled waits until each member has thinned and indexed the old segments.
func (h *history) awaitSettled() {
	h.t.Helper()
	h.awaitEach(func(m *member) string {
		all, err := h.scrape(m)
		if err != nil {
			return err.Error()
		}
		for _, series := range []string{"scribe_ledger_thin_segments", "scribe_ledger_filters", "scribe_ledger_key_index_segments"} {
			if all[series] < float64(h.segments) {
				return fmt.Sprintf("%s is %v of %d", series, all[series], h.segments)
			}
		}
		return ""
	})
}

// join adds a member with an equally crowded disk, and returns it once it has settled.
func (h *history) join() *member {
	disk := e2e.MountSmallDisk(h.t, agedDisk)
	h.addMember(disk.Inside("data"), disk.Enter, "--join", h.URL(1), "--join-key-file", h.File("admin.key"))
	h.awaitHealth()
	h.awaitSettled()
	return h.members[len(h.members)-1]
}

// newTenant returns a verifying client of one member, which has no pin yet and does not retry.
func (h *history) newTenant(m *member) *client.Client {
	return h.newClient(m, client.Options{Key: h.Secret("shop"), Verifiers: h.verifiers(), Rounds: 1})
}

func (h *history) wantOutcomes(tenant *client.Client, list []client.Transfer, want client.TransferOutcome) {
	h.t.Helper()
	for part := range slices.Chunk(list, 2000) {
		results, err := tenant.SubmitTransfers(h.t.Context(), part)
		testkit.NoError(h.t, err)
		for i, result := range results {
			if result.Outcome != want {
				h.t.Fatalf("%s is %s, want %s: %v", part[i].Key, result.Outcome, want, result.Err)
			}
		}
	}
}

// wantAtMost logs a figure, and checks it against its goal.
func (h *history) wantAtMost(figure string, got, goal float64) {
	h.t.Helper()
	h.t.Logf("%d segments: %s: %.4g (at most %v)", h.segments, figure, got, goal)
	if got > goal {
		h.t.Errorf("%s exceeds its goal", figure)
	}
}
