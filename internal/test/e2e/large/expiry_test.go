//go:build large

package large

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var people = flag.Int("people", 1000, "people whose events TestExpiry expires")

const (
	eventsPerPerson = 29 // in each of two months
	eventsPerBatch  = 100
	actions         = 20
	eventPrefix     = "shop/events/"
)

func eventsPerMonth() int { return *people * eventsPerPerson }

func actionOf(n int) string { return fmt.Sprint("action-", n%actions) }

// An auditLog is a ledger whose tenant shop keeps its events for one month. Its calendar starts in the
// past, so that no entry is ever ahead of the clients' clocks.
type auditLog struct {
	*ledger
	clock *e2e.Clock
	start time.Time // of the first month
}

// TestExpiry expires half of an audit log while clients write and erase, and logs what that takes.
func TestExpiry(t *testing.T) {
	l := startAuditLog(t)
	l.writeEvents("old", eventsPerMonth())
	l.runJobOn(1, 1)
	l.writeEvents("new", eventsPerMonth())
	l.runJobOn(2, 1)
	l.scribe("admin", "seal")
	for _, endpoint := range l.endpoints {
		_, err := l.newClient("admin", []string{endpoint}, client.Options{}).Tier(l.ctx, true)
		testkit.NoError(t, err)
	}
	backUp(l.ledger)
	l.setDate(2, 2)

	began := time.Now()
	preview := l.expire("--dry-run").Preview
	t.Logf("dry run: %.1f s", time.Since(began).Seconds())
	if want := eventsPerMonth(); int(preview.DueValues) != want || int(preview.LaterValues) != want {
		t.Fatalf("the dry run counts %+v, want %d values due", preview, want)
	}
	costs := l.measureReads()
	l.measureClients("before the expiry", func() { time.Sleep(10 * time.Second) })
	l.measureClients("during the expiry", func() {
		if got := l.expire().Expired; got != *people {
			t.Errorf("%d of %d people have expired", got, *people)
		}
	})
	began = time.Now()
	l.scribe("shop", "subject", "list")
	t.Logf("the tenant's list of subjects: %.1f s", time.Since(began).Seconds())

	l.compareReads(costs, l.measureReads())
	l.wantEvents("old", eventsPerMonth(), true)
	l.wantEvents("new", eventsPerMonth(), false)
	l.scribe("admin", "seal")
	l.scribe(unlimited, "audit", "--verifier-key", "ledger.key", "--answers", "answers")
	backUp(l.ledger)
	l.checkRehearsal()
}

func startAuditLog(t *testing.T) *auditLog {
	now := time.Now().UTC()
	l := &auditLog{clock: e2e.BuildWithClock(t), start: time.Date(now.Year(), now.Month()-3, 1, 3, 0, 0, 0, time.UTC)}
	l.clock.SetOffset(time.Until(l.start))
	l.ledger = startLedgerFrom(t, l.clock.BinDir)
	addTenants(l.ledger)
	l.scribe("admin", "index", "add", "actions", "--prefix", "shop/", "--field", "action", "--clear", "action")
	l.scribe("admin", "key", "add", "expiry", "--role", "expirer", "--to", l.File("expiry.key"))
	l.scribe("admin", "tenant", "retention", "shop", "--months", "1")
	l.runJobOn(0, 1)
	return l
}

// setDate moves the calendar to a day of the month that is the given number of months after the start.
func (l *auditLog) setDate(months, day int) {
	date := l.start.AddDate(0, months, day-1)
	l.clock.SetOffset(time.Until(date))
	testkit.Eventually(l.t, patience, func() string {
		receipt, err := l.writers["clinic"].Put(l.ctx, "clinic/date", nil, client.PutOptions{})
		if err != nil || receipt.Time.Before(date) {
			return fmt.Sprintf("an entry of %v: %v", date, err)
		}
		for id := 1; id <= len(l.nodes); id++ {
			if _, text := l.Health(id); strings.Contains(text, "clock") {
				return text // The node still goes by the others' former clocks.
			}
		}
		return ""
	})
}

// runJobOn runs the daily job on a date on which nothing is due.
func (l *auditLog) runJobOn(months, day int) {
	l.setDate(months, day)
	if got := l.expire(); got.Expired > 0 {
		l.t.Fatalf("values have expired early: %+v", got)
	}
}

func (l *auditLog) expire(flags ...string) client.TenantExpiry {
	var result client.Expiry
	out := l.scribe("expiry", append([]string{"tenant", "expire", "--all", "--json"}, flags...)...)
	testkit.NoError(l.t, json.Unmarshal([]byte(out), &result))
	return result.Tenants[0]
}

func auditEvent(age string, n int) client.BatchOp {
	return client.BatchOp{
		Op:      client.OpPut,
		Key:     fmt.Sprintf("%s%s/%08d", eventPrefix, age, n),
		Subject: fmt.Sprint("user-", n%*people),
		Value:   fmt.Appendf(nil, `{"action":%q,"document":%d}`, actionOf(n), n),
	}
}

func (l *auditLog) writeEvents(age string, count int) {
	began := time.Now()
	for first := 0; first < count; first += eventsPerBatch {
		var ops []client.BatchOp
		for n := first; n < min(count, first+eventsPerBatch); n++ {
			ops = append(ops, auditEvent(age, n))
		}
		_, err := l.writers["shop"].Batch(l.ctx, ops, "")
		testkit.NoError(l.t, err)
	}
	l.t.Logf("writing %d %s events: %.1f s", count, age, time.Since(began).Seconds())
}

// wantEvents checks a verified list of events. For speed, it proves only one expired event per person.
func (l *auditLog) wantEvents(age string, count int, haveExpired bool) {
	for c, limit := range map[*client.Client]int{l.writers["shop"]: count, l.reader("shop").Client: *people} {
		began := time.Now()
		n := 0
		for e, err := range c.Range(l.ctx, client.RangeOptions{Prefix: eventPrefix + age + "/", Limit: uint64(limit)}) {
			testkit.NoError(l.t, err)
			want := auditEvent(age, n)
			if haveExpired {
				want.Value = nil
			}
			if e.Key != want.Key || e.Expired != haveExpired || !slices.Equal(e.Value, want.Value) {
				l.t.Fatalf("got %+v, want %+v", e, want)
			}
			n++
		}
		if n != limit {
			l.t.Fatalf("got %d of %d %s events", n, limit, age)
		}
		l.t.Logf("listing %d %s events (verified: %t): %.1f s", n, age, len(c.Verifiers()) > 0, time.Since(began).Seconds())
	}
}

// checkRehearsal restores the backup beside the original, whose values it must not expire.
func (l *auditLog) checkRehearsal() {
	restored := l.restoreRehearsal()
	l.wantText("the restored tenant", restored.scribe("admin", "tenant", "show", "shop"), "paused")

	// A list from months later must not expire what was written since the restore.
	restored.scribe("shop", "put", "shop/fresh", "v", "--subject", "user-0")
	admin := restored.reader("admin")
	status, err := admin.DescribeSubject(l.ctx, client.Subject{Name: "user-0", Tenant: "shop"})
	testkit.NoError(l.t, err)
	status.ErasedThrough = erasure.Status{}.ExpiredThrough(5).Erased
	_, err = admin.ReplaySubject(l.ctx, status)
	testkit.NoError(l.t, err)
	restored.scribe("shop", "get", "shop/fresh")

	restored.scribe("admin", "tenant", "resume-expiry", "--yes")
	// Its clock is correct, so the second month is due. The original must keep its own keys.
	restored.scribe("expiry", "tenant", "expire", "--all")
	l.wantEvents("new", eventsPerMonth(), false)
	restored.nodes[0].Kill()
}

// measureClients runs task while one client on each node repeats each kind of call, and logs their times.
func (l *auditLog) measureClients(label string, task func()) {
	calls := []struct {
		name  string
		pause time.Duration
		call  func(c *client.Client, key string, last client.Receipt) error
	}{
		{"put", 50 * time.Millisecond, func(c *client.Client, key string, _ client.Receipt) error {
			_, err := c.Put(l.ctx, key, []byte("{}"), client.PutOptions{Subject: key})
			return err
		}},
		// Every change of a status makes this write start again.
		{"conditional put", 200 * time.Millisecond, func(c *client.Client, key string, last client.Receipt) error {
			_, err := c.Put(l.ctx, key, []byte("{}"), client.PutOptions{If: client.IfSeq(last.Seq)})
			return err
		}},
		{"erasure", 2 * time.Second, func(c *client.Client, key string, _ client.Receipt) error {
			_, err := c.Erase(l.ctx, client.Subject{Name: key})
			return err
		}},
	}
	var isDone atomic.Bool
	var clients sync.WaitGroup
	times := make([][3][]time.Duration, len(calls)) // by call and node
	for i, kind := range calls {
		for node, endpoint := range l.endpoints {
			c := l.newClient("shop", []string{endpoint}, client.Options{})
			key := fmt.Sprintf("shop/live/%d/%d", i, node)
			clients.Go(func() {
				for ; !isDone.Load(); time.Sleep(kind.pause) {
					last, err := c.Put(l.ctx, key, []byte("{}"), client.PutOptions{Subject: key})
					began := time.Now()
					if err := errors.Join(err, kind.call(c, key, last)); err != nil {
						l.t.Errorf("%s %s: %v", kind.name, label, err)
					}
					times[i][node] = append(times[i][node], time.Since(began).Round(time.Millisecond))
				}
			})
		}
	}
	began := time.Now()
	func() {
		defer clients.Wait()
		defer isDone.Store(true)
		task()
		l.t.Logf("%s: %.1f s", label, time.Since(began).Seconds())
	}()
	for i, kind := range calls {
		all := slices.Concat(times[i][:]...)
		slices.Sort(all)
		l.t.Logf("  %-16s %5d calls, median %v, longest %v", kind.name, len(all), e2e.Quantile(all, 0.5), slices.Max(all))
	}
}
