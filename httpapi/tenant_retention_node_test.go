package httpapi_test

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// A retentionTest has two tenants on a node whose calendar the test controls. From 2031-01-01, the shop
// keeps its values for two months. The clinic has no retention.
type retentionTest struct {
	admin, shop, clinic, job *caller
	offset                   atomic.Int64 // of the node's clock, in nanoseconds
}

func startRetention(t *testing.T, changes ...func(*node.Options, *httpapi.Options)) *retentionTest {
	r := new(retentionTest)
	withCalendar := func(o *node.Options, _ *httpapi.Options) {
		o.Wall = func() time.Time { return time.Now().Add(time.Duration(r.offset.Load())).Round(0) }
	}
	r.admin, r.shop, r.clinic = startTenants(t, append(changes, withCalendar)...)
	r.job = r.admin.as("job", "expirer", "")
	r.setDate("2031-01-01")
	r.admin.want(200, `POST /v1/admin/tenants/shop/retention {"months":2}`)
	r.runOn("2031-01-01")
	return r
}

func (r *retentionTest) setDate(date string) {
	day, err := time.Parse(time.DateOnly, date)
	testkit.NoError(r.admin.t, err)
	r.offset.Store(int64(time.Until(day.Add(3 * time.Hour))))
}

// runOn runs the daily job on each date, and returns the last result for the shop.
func (r *retentionTest) runOn(dates ...string) (shop client.TenantExpiry) {
	t := r.admin.t
	t.Helper()
	for _, date := range dates {
		r.setDate(date)
		result, err := r.job.client().Expire(t.Context(), client.ExpiryOptions{})
		testkit.NoError(t, err)
		shop = result.Tenants[len(result.Tenants)-1]
	}
	return shop
}

// reachEndOfJanuary runs the job until the day before January's values are due, and moves to that day.
func (r *retentionTest) reachEndOfJanuary() {
	r.runOn("2031-02-01", "2031-03-01", "2031-04-01")
	r.setDate("2031-04-02")
}

func TestOnlyOlderValuesOfATenantExpire(t *testing.T) {
	r := startRetention(t)
	ann := r.shop.put("shop/january", "1", "ann")
	r.shop.put("shop/profile", "old", "ann")
	r.shop.want(201, "PUT /v1/kv/shop/plain p")
	r.clinic.put("clinic/january", "1", "ann")
	r.runOn("2031-02-01")
	r.shop.want(201, "PUT /v1/kv/shop/profile inherited")
	r.admin.node.Subjects().ForgetAll()
	r.shop.wantValue("shop/january", "1", "ann") // which caches only the older key
	if id := r.admin.put("shop/february", "2", "ann"); id != ann {
		t.Errorf("the person has become subject %s, and was %s", id, ann)
	}
	r.admin.want(200, "POST /v1/admin/seal")
	r.admin.want(200, "POST /v1/admin/tier?evict=1")
	r.runOn("2031-03-01", "2031-04-01")

	r.setDate("2031-04-02")
	r.job.want(200, `POST /v1/admin/expiry {"dry_run":true}`).
		has(`"unencrypted":1,"preview":{"due_values":2,"due_current":1,"later_values":2,"later_current":2}`)
	r.shop.wantValue("shop/january", "1", "ann")
	if got := r.runOn("2031-04-02"); got.Expired != 1 || got.Unencrypted != 1 {
		t.Errorf("got %+v", got)
	}
	r.shop.wantList("GET /v1/range?prefix=shop/", "shop/february=2@ann shop/january! shop/plain=p shop/profile=inherited@ann")
	r.clinic.wantValue("clinic/january", "1", "ann")
	r.admin.want(200, "GET /v1/admin/tenants/shop").has(`"expired_before":"2031-02-01T03:`)
	r.shop.want(409, "PUT /v1/kv/shop/january again").has("has expired")
	r.shop.admin(200, "describe", "ann").has(`"expired":true`, `"live_keys":1`).lacks("was_erased")
	r.shop.want(200, `POST /v1/subjects/erased {"subjects":["ann"]}`).has("[false]")

	r.runOn("2031-05-01", "2031-05-02")
	if objects := r.admin.objects("subjects/" + ann[:1] + "/" + ann[1:3] + "/" + ann); len(objects) != 1 {
		t.Errorf("after two expiries the store has %v, want one tombstone", objects)
	}
}

func TestErasureCoversAllPeriodsAndOutlastsExpiry(t *testing.T) {
	r := startRetention(t)
	r.shop.put("shop/1", "v", "ann")
	r.runOn("2031-02-01")
	status := decode[erasure.Status](r.shop, r.shop.admin(200, "erase", "ann").body)
	if want := erasure.Period(2).FirstGeneration(); status.Erased != want {
		t.Errorf("erased through %d, want the open period's %d", status.Erased, want)
	}
	r.shop.put("shop/2", "v", "ann")
	r.runOn("2031-03-01", "2031-04-01", "2031-05-01", "2031-05-02")
	r.shop.wantList("GET /v1/range?prefix=shop/", "shop/1! shop/2!")
	r.shop.want(200, `POST /v1/subjects/erased {"subjects":["ann"]}`).has("[true]")
}

func TestErasureInAllTenantsReachesAnExpiredPerson(t *testing.T) {
	r := startRetention(t)
	r.admin.put("shop/1", "v", "ann")
	r.admin.put("clinic/1", "v", "ann")
	r.reachEndOfJanuary()
	r.runOn("2031-04-02")
	r.admin.want(200, `POST /v1/admin/subjects/erase {"subject":"ann","all_prefixes":true}`)
	r.shop.want(200, `POST /v1/subjects/erased {"subjects":["ann"]}`).has("[true]")
}

func TestExistingValuesAgeFromTheirRetention(t *testing.T) {
	r := startRetention(t)
	r.clinic.put("clinic/1", "v", "ann")
	r.reachEndOfJanuary()
	r.admin.want(200, `POST /v1/admin/tenants/clinic/retention {"months":1}`)
	r.admin.want(200, "DELETE /v1/admin/keys/clinic")
	r.runOn("2031-04-02", "2031-05-01", "2031-06-01")
	r.admin.wantValue("clinic/1", "v", "ann")
	r.runOn("2031-06-02")
	r.admin.want(410, "GET /v1/kv/clinic/1")
}

func TestEveryKindOfHoldPostponesExpiry(t *testing.T) {
	r := startRetention(t)
	held := []string{r.shop.put("shop/ann", "v", "ann"), r.admin.put("shop/bob", "v", "bob")}
	r.shop.put("shop/eve", "v", "eve")
	r.shop.admin(200, "hold", "ann")
	r.admin.admin(200, "hold", "bob")
	r.admin.want(200, "POST /v1/admin/tenants/shop/hold")
	r.reachEndOfJanuary()
	if got := r.runOn("2031-04-02"); got.Expired != 0 || !got.TenantHold {
		t.Errorf("under the tenant's hold: %+v", got)
	}
	r.setDate("2031-04-20")
	r.admin.want(200, "POST /v1/admin/tenants/shop/release").lacks("overdue")
	slices.Sort(held)
	if got := r.runOn("2031-04-20"); got.Expired != 1 || !slices.Equal(got.Held, held) {
		t.Errorf("got %+v, want %v held", got, held)
	}
	r.runOn("2031-05-01", "2031-05-02")
	r.shop.wantList("GET /v1/range?prefix=shop/", "shop/ann=v@ann shop/bob=v@bob shop/eve!")
	r.shop.admin(200, "release", "ann")
	r.admin.admin(200, "release", "bob")
	r.runOn("2031-05-03")
	r.shop.wantList("GET /v1/range?prefix=shop/", "shop/ann! shop/bob! shop/eve!")
}

func TestShorteningNeedsConfirmationAndSevenDays(t *testing.T) {
	r := startRetention(t)
	const set = "POST /v1/admin/tenants/shop/retention "
	r.shop.put("shop/1", "v", "ann")
	r.runOn("2031-02-01", "2031-03-01")
	for _, body := range []string{`{}`, `{"months":-1}`, `{"months":1.5}`, `{"months":1201}`, `{"days":30}`} {
		r.admin.want(400, set+body)
	}
	r.admin.want(409, set+`{"months":1}`).has("confirmation_required")
	r.admin.want(200, set+`{"months":1,"shorten":true}`).has(`"months":2`, `"next_at":"2031-03-08T`)
	r.admin.want(200, set+`{"months":2}`).lacks("next_at")
	r.runOn("2031-03-10")
	r.admin.want(200, set+`{"months":1,"shorten":true}`)
	r.runOn("2031-03-16")
	r.shop.wantValue("shop/1", "v", "ann")
	r.admin.want(200, set+`{"months":1,"shorten":true}`).has(`"next_at":"2031-03-17T`)
	r.runOn("2031-03-18")
	r.shop.want(410, "GET /v1/kv/shop/1")
	const record = "GET /v1/kv/scribe/audit/keys/tenants/shop"
	r.admin.want(200, record).has("progress_only")
	r.admin.want(200, set+`{"months":0}`).lacks("retention")
	r.admin.want(200, record).lacks("progress_only")
	r.job.want(409, `POST /v1/admin/expiry {"tenant":"shop"}`).has("no retention")
	r.job.want(200, "POST /v1/admin/expiry").has(`{"tenants":[]}`)
}

func TestClockJumpStallsExpiry(t *testing.T) {
	r := startRetention(t)
	r.shop.put("shop/1", "v", "ann")
	r.runOn("2031-02-01", "2041-01-31", "2041-02-01", "2041-02-02")
	r.shop.wantValue("shop/1", "v", "ann")
	r.job.want(200, "POST /v1/admin/expiry").has(`"delay_days":362`)
	r.setDate("2031-02-05")
	r.job.want(409, "POST /v1/admin/expiry").has("expiry_blocked", "stalled until 2041-")
	r.job.want(200, `POST /v1/admin/expiry {"dry_run":true}`).has(`"blocked":"expiry is stalled`)
	if status := r.admin.node.Status().Expiry; status.Overdue != 1 || status.StalledUntil.IsZero() {
		t.Errorf("got %+v", status)
	}
}

func TestExpiryContinuesAcrossRequests(t *testing.T) {
	r := startRetention(t, func(_ *node.Options, api *httpapi.Options) {
		testkit.SetThresholds(api, threshold.Lower(map[string]int{"privacy.maxExpiryKeys": 150, "privacy.maxExpiryTenants": 1}))
	})
	r.admin.want(200, `POST /v1/admin/tenants/clinic/retention {"months":12}`)
	held := r.shop.put("shop/held", "v", "ann")
	r.shop.admin(200, "hold", "ann")
	const people = 200
	var ops []client.BatchOp
	for i := range 2 * people {
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("shop/", i), Subject: fmt.Sprint("user-", i%people)})
	}
	_, err := r.shop.client().Batch(t.Context(), ops, "")
	testkit.NoError(t, err)
	r.reachEndOfJanuary()

	dry, err := r.job.client().Expire(t.Context(), client.ExpiryOptions{DryRun: true})
	testkit.NoError(t, err)
	want := client.ExpiryPreview{DueValues: 2 * people, DueCurrent: 2 * people, LaterValues: 1, LaterCurrent: 1}
	if len(dry.Tenants) != 2 || *dry.Tenants[1].Preview != want {
		t.Errorf("got %+v, want %+v", dry, want)
	}
	page := decode[struct{ Next string }](r.job, r.job.want(200, `POST /v1/admin/expiry {"dry_run":true}`).body)
	r.job.want(400, `POST /v1/admin/expiry {"cursor":"`+page.Next+`"}`).has("different run")

	if got := r.runOn("2031-04-02"); got.Expired != people || !reflect.DeepEqual(got.Held, []string{held}) {
		t.Errorf("got %+v", got)
	}
	// Only the first request saw the hold, and the period must still count as unfinished.
	r.shop.admin(200, "release", "ann")
	if got := r.runOn("2031-04-03"); got.Expired != 1 {
		t.Errorf("after the release: %+v", got)
	}
}

func TestExpiryWaitsForAMissingKey(t *testing.T) {
	r := startRetention(t)
	ann := r.shop.put("shop/1", "v", "ann")
	r.reachEndOfJanuary()
	var backup []subject.Object
	for object, err := range r.admin.node.Subjects().Backup(t.Context()) {
		testkit.NoError(t, err)
		backup = append(backup, object)
	}
	r.admin.loseObjects("subjects/" + ann[:1] + "/" + ann[1:3] + "/" + ann)
	if got := r.runOn("2031-04-02"); got.Expired != 0 || !slices.Equal(got.OtherSubjects, []string{ann}) {
		t.Errorf("got %+v", got)
	}
	_, err := r.admin.node.Subjects().Restore(t.Context(), backup...)
	testkit.NoError(t, err)
	r.runOn("2031-04-03")
	r.shop.want(410, "GET /v1/kv/shop/1")
}

func TestNoValueAfterACutHasAKeyOfTheClosedPeriod(t *testing.T) {
	r := startRetention(t)
	var isDone atomic.Bool
	var writers sync.WaitGroup
	// The puts without a name inherit their subject.
	for i, name := range []string{"ann", "", "ann", ""} {
		key := fmt.Sprint("shop/", i)
		r.shop.put(key, "v", "ann")
		writers.Go(func() {
			for !isDone.Load() {
				op := ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), Subject: name}
				if _, err := r.admin.node.Write(t.Context(), &ledger.Command{Principal: "shop", Tenant: "shop", Ops: []ledger.WriteOp{op}}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for period := range erasure.Period(40) {
		r.shop.put("shop/pace", "v", "ann")
		if err := r.admin.node.Subjects().ClosePeriod(t.Context(), period); err != nil {
			t.Error(err)
		}
	}
	isDone.Store(true)
	writers.Wait()

	cuts := r.admin.node.Ledger().Erasure().Retention.Cuts
	entries, err := r.admin.node.Ledger().Entries(ledger.EntriesOptions{KeysOnly: true})
	testkit.NoError(t, err)
	defer entries.Close()
	open := 0
	for entries.Next() {
		e := entries.Entry()
		if open < len(cuts) && e.Seq == cuts[open].Seq {
			open++
		}
		if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok && int(erasure.PeriodOf(envelope.Key.Generation)) != open {
			t.Fatalf("entry %d of period %d has the generation %#x", e.Seq, open, envelope.Key.Generation)
		}
	}
	if entries.Err() != nil || open != 40 {
		t.Fatalf("read %d cuts: %v", open, entries.Err())
	}
}

func TestOnlyAnAdminChangesRetentionsAndHolds(t *testing.T) {
	r := startRetention(t)
	signup := r.admin.as("signup", "provisioner", "")
	signup.want(201, `POST /v1/admin/tenants {"name":"acme"}`)
	for _, c := range []*caller{signup, r.shop, r.job} {
		for _, path := range []string{"tenants/acme/hold", "tenants/acme/release", `tenants/acme/retention {"months":1}`, "expiry/resume"} {
			c.want(403, "POST /v1/admin/"+path)
		}
	}
	signup.want(403, "POST /v1/admin/expiry")
	r.job.want(403, "GET /v1/range")
	r.job.admin(403, "erase", "ann")
}

func TestNameOfAnExpiredPersonStaysAmbiguous(t *testing.T) {
	r := startRetention(t)
	r.admin.put("shop/ann", "v", "ann")
	r.admin.put("clinic/ann", "v", "ann")
	r.admin.put("shop/bob/1", "v", "bob")
	r.reachEndOfJanuary()
	r.runOn("2031-04-02")
	r.admin.admin(409, "erase", "ann").has("subject_ambiguous")
	r.clinic.wantValue("clinic/ann", "v", "ann")

	r.shop.put("shop/bob/2", "v", "bob")
	r.admin.admin(200, "erase", "bob")
	r.shop.want(410, "GET /v1/kv/shop/bob/2")
}

func TestPersonWithoutKeysCanBeHeldAndErased(t *testing.T) {
	r := startRetention(t)
	ann := r.shop.put("shop/ann", "v", "ann")
	r.shop.put("shop/bob", "v", "bob")
	r.reachEndOfJanuary()
	r.runOn("2031-04-02")
	expired := erasure.Status{}.ExpiredThrough(1)
	r.admin.want(200, fmt.Sprintf(`POST /v1/admin/subjects/replay {"subject_id":%q,"erased_through":%d}`, ann, expired.Erased))
	r.clinic.adminByID(404, "hold", ann)
	for _, action := range []string{"hold", "release", "erase"} {
		r.shop.adminByID(200, action, ann)
	}
	r.admin.want(200, "POST /v1/admin/tenants/shop/close").has(`"erased":1`)
	r.admin.want(200, "POST /v1/admin/tenants/shop/close").has(`"erased":0`)
}

func TestLongerRetentionStopsARunningExpiry(t *testing.T) {
	var onTombstone atomic.Pointer[func()]
	r := startRetention(t, func(o *node.Options, _ *httpapi.Options) {
		o.KeyStore.Objects = objstore.NewMem(objstore.MemOptions{Faults: func(request objstore.Request) objstore.Fault {
			if act := onTombstone.Load(); act != nil && strings.HasSuffix(request.Key, "-erased") {
				(*act)()
			}
			return objstore.Fault{}
		}})
	})
	const people = 20
	for i := range people {
		r.shop.put(fmt.Sprint("shop/", i), "v", fmt.Sprint("user-", i))
	}
	r.reachEndOfJanuary()
	onTombstone.Store(new(sync.OnceFunc(func() {
		if _, err := r.admin.client().SetRetention(t.Context(), "shop", 3); err != nil {
			t.Error(err)
		}
	})))
	first := r.runOn("2031-04-02").Expired
	r.shop.wantValue("shop/19", "v", "user-19")
	if rest := r.runOn("2031-05-01", "2031-05-02").Expired; first == 0 || first+rest != people {
		t.Errorf("%d people expired before the change, and %d a month later", first, rest)
	}
}

func TestOnlyTheOwnerExpiresAndATakeoverPauses(t *testing.T) {
	r := startRetention(t)
	r.shop.put("shop/1", "v", "ann")
	r.reachEndOfJanuary()
	testkit.Eventually(t, time.Minute, func() string {
		ours, err := ownership.Read(t.Context(), r.admin.store)
		testkit.NoError(t, err)
		theirs := ours
		theirs.Previous = ours.Cluster
		theirs.Cluster = strings.Repeat("a", len(ours.Cluster))
		if _, err := ownership.Write(t.Context(), r.admin.store, ours, theirs); err != nil {
			return err.Error() // The node has renewed its record in between.
		}
		return ""
	})
	r.job.want(409, "POST /v1/admin/expiry").has("not the owner")
	r.admin.want(200, "POST /v1/admin/stores/take")
	r.job.want(409, "POST /v1/admin/expiry").has("paused")
	r.admin.want(200, "POST /v1/admin/expiry/resume")
	r.job.want(409, "POST /v1/admin/expiry").has("keeps its keys")
	r.shop.wantValue("shop/1", "v", "ann")

	r.admin.want(200, "POST /v1/admin/stores/take?discard_former=1")
	r.runOn("2031-04-02")
	r.shop.want(410, "GET /v1/kv/shop/1")
}

// A laggingScheduler shows an older schedule until it has passed a barrier, as a follower can.
type laggingScheduler struct {
	*node.Node
	older       retention.Schedule
	hasCaughtUp atomic.Bool
}

func (b *laggingScheduler) ExpirySchedule() retention.Schedule {
	if b.hasCaughtUp.Load() {
		return b.Node.ExpirySchedule()
	}
	return b.older
}

func (b *laggingScheduler) Barrier(ctx context.Context) error {
	b.hasCaughtUp.Store(true)
	return b.Node.Barrier(ctx)
}

func TestLaggingNodeResumesExpiry(t *testing.T) {
	r := startRetention(t)
	n := r.admin.node
	follower := &laggingScheduler{Node: n, older: n.ExpirySchedule()}
	parts := wiring.NewBackend(n)
	parts.Member.Storage, parts.Replica = follower, follower
	testkit.NoError(t, n.Subjects().PauseExpiry(t.Context()))
	r.admin.serve(httpapi.New(httpapi.Options{Backend: httpapi.Always(parts)}))
	r.admin.want(200, "POST /v1/admin/expiry/resume")
	r.job.want(200, "POST /v1/admin/expiry")
}

func TestReplayRestoresALongerRetention(t *testing.T) {
	r := startRetention(t)
	r.shop.put("shop/1", "v", "ann")
	backup := r.admin.as("nightly", "backup", "")
	backup.want(200, "GET /v1/admin/subjects").has(`"retentions":[{"tenant":"clinic","months":0},{"tenant":"shop","months":2}]`)
	r.shop.want(200, "GET /v1/admin/subjects").lacks("retentions")
	const replay = `POST /v1/admin/tenants/shop/retention {"replay":true,"months":`
	backup.want(403, replay+"84}")
	r.admin.want(200, replay+"84}").has(`"months":84`)
	r.admin.want(200, replay+`1,"shorten":true}`).has(`"months":84`).lacks("next_months")
	r.reachEndOfJanuary()
	r.runOn("2031-04-02")
	r.shop.wantValue("shop/1", "v", "ann")
}

func TestLatenessFollowsTheCalendar(t *testing.T) {
	r := startRetention(t)
	check := func(date string, days int) {
		t.Helper()
		got := r.runOn(date)
		status := r.admin.node.Status().Expiry
		if got.LateDays != days || status.Late != min(days, 1) || status.Overdue != 0 {
			t.Errorf("%s: got %+v and %+v, want %d days", date, got, status, days)
		}
	}
	r.runOn("2031-02-01")
	r.shop.put("shop/1", "v", "ann")
	check("2031-04-20", 0) // January is delayed too, but has no values.
	check("2031-05-01", 0)
	check("2031-05-10", 8)
	r.admin.want(200, "GET /v1/admin/tenants/shop").has(`"late":true`)
	r.shop.admin(200, "hold", "ann")
	check("2031-05-11", 0)
	r.shop.admin(200, "release", "ann")
	check("2031-05-12", 10)
	r.admin.want(200, "POST /v1/admin/tenants/shop/hold")
	check("2031-05-12", 0)
	r.admin.want(200, "POST /v1/admin/tenants/shop/release")
	check("2031-06-01", 30)
	r.shop.wantValue("shop/1", "v", "ann")
	check("2031-06-21", 0)
	r.shop.wantReads(410, "shop/1")
}

func TestOneTenantsErrorDoesNotStopTheOthers(t *testing.T) {
	var unreadable atomic.Pointer[string] // the id of a subject
	store := objstore.NewMem(objstore.MemOptions{Faults: func(request objstore.Request) (f objstore.Fault) {
		if id := unreadable.Load(); id != nil && strings.Contains(request.Key, *id) {
			f.Kind = objstore.Refused
		}
		return f
	}})
	r := startRetention(t, func(o *node.Options, _ *httpapi.Options) { o.KeyStore.Objects = store })
	r.admin.want(200, `POST /v1/admin/tenants/clinic/retention {"months":2}`)
	patient := r.clinic.put("clinic/1", "v", "ann")
	r.shop.put("shop/1", "v", "ann")
	r.reachEndOfJanuary()
	r.admin.node.Subjects().ForgetAll()
	unreadable.Store(&patient)
	first := r.job.want(200, "POST /v1/admin/expiry").has(`"tenant":"shop","months":2,"expired":1`).lacks(`"clinic"`)
	retry := `POST /v1/admin/expiry {"cursor":"` + decode[struct{ Next string }](r.job, first.body).Next + `"}`
	r.job.want(503, retry).has("the tenant clinic failed")
	unreadable.Store(nil)
	r.job.want(200, retry).has(`"tenant":"clinic","months":2,"expired":1`).lacks(`"next"`)
}
