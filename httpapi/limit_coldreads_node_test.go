package httpapi_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A routeReads has requests for one route, as the text that follows the fixed part of its path.
type routeReads struct {
	cold  []string // need the store
	local []string // do not need it at a node

	isTenants     bool // only a tenant may use the route
	needsNode     bool // the archive reader of the fixture does not serve the requests
	needsSubjects bool // checked only at the archive reader, because a node with a key store reads in the background
}

// reads is the table of the routes that can read evicted segments.
func (f *coldFixture) reads() map[string]routeReads {
	ask := func(q stateproof.Question) string {
		return " " + string((&stateproof.AnswerRequest{Question: &q}).Append(nil))
	}
	askKeys := func(a, b string) string {
		return ask(stateproof.Question{Kind: stateproof.AskKeys, Values: true, Keys: []stateproof.KeyAt{{Key: a}, {Key: b}}})
	}
	askRange := func(prefix string) string {
		return ask(stateproof.Question{Kind: stateproof.AskRange, Span: stateproof.PrefixSpan(prefix), Limit: 9})
	}
	state := func(r stateproof.Request) string {
		r.Values = true
		return " " + string(r.Append(nil))
	}
	states := []string{state(stateproof.Request{Keys: [][]byte{[]byte("t/old/010"), []byte("t/old/200")}}),
		state(stateproof.Request{Ranges: []stateproof.Range{{Span: stateproof.PrefixSpan("t/old/1"), Limit: 9}}}),
		state(stateproof.Request{Histories: []stateproof.History{{Key: []byte("t/old/100"), Limit: 9}}})}
	page := func(from uint64) string { return fmt.Sprintf("?from=%d&limit=2", from) }
	seqs := func(from uint64) string { return fmt.Sprintf("?from=%d&until=%d", from, from+2) }
	subjectID := `{"subject":"ann","tenant":"t"}`

	return map[string]routeReads{
		"GET /v1/kv/*key": {cold: []string{"t/old/100", "t/old/large", "t/old/100?proof=1", fmt.Sprint("t/old/100?as_of_seq=", f.newSeq)},
			local: []string{"t/recent/0", fmt.Sprint("t/recent/0?seq=", f.newSeq)}},
		"POST /v1/get": {cold: []string{` {"keys":["t/recent/0","t/old/010","t/old/200"]}`},
			local: []string{` {"keys":["t/recent/0","t/recent/1"]}`}},
		"GET /v1/history/*key":      {cold: []string{"t/old/100"}, local: []string{"t/recent/0?limit=1"}},
		"GET /v1/range":             {cold: []string{"?prefix=t/old/1&limit=9"}, local: []string{"?prefix=t/recent/"}},
		"GET /v1/entries":           {cold: []string{page(f.oldSeq)}, local: []string{page(f.newSeq)}},
		"GET /v1/watch":             {cold: []string{seqs(f.oldSeq) + "&prefix=t/old/100"}, local: []string{seqs(f.newSeq)}},
		"GET /v1/index/:name":       {cold: []string{"i?eq=c100"}},
		"GET /v1/idempotency/*key":  {local: []string{"once"}, isTenants: true, needsNode: true},
		"POST /v1/subjects/records": {cold: []string{"?keys_only=1 " + subjectID}, needsSubjects: true},

		"GET /verify/*key":           {cold: []string{"t/old/100"}, local: []string{"t/recent/0"}},
		"GET /v1/proof/consistency":  {local: []string{fmt.Sprint("?from=", f.newSeq)}},
		"GET /v1/proof/latest/*key":  {cold: []string{"t/old/100?value=1"}},
		"GET /v1/proof/history/*key": {cold: []string{"t/old/100"}},
		"GET /v1/proof/range":        {cold: []string{"?prefix=t/old/1&limit=9"}},
		"GET /v1/proof/evidence":     {cold: []string{"?prefix=t/old/10&partial_prefix=1&values=1&neighbors=1"}},
		"GET /v1/proof/index/:name":  {cold: []string{"i?eq=c100&values=1"}},
		"POST /v1/proof/state":       {cold: states, needsNode: true},
		"POST /v1/proof/answer": {cold: []string{askKeys("t/old/010", "t/old/200"), askRange("t/old/1"),
			ask(stateproof.Question{Kind: stateproof.AskHistory, Key: []byte("t/old/100"), Limit: 9}),
			ask(stateproof.Question{Kind: stateproof.AskChanges, Span: stateproof.PrefixSpan("t/old/10"), Limit: 9}),
			ask(stateproof.Question{Kind: stateproof.AskQuery, Index: "i", Eq: []string{"c100"}, Limit: 9})},
			local: []string{askKeys("t/recent/0", "t/recent/1"), askRange("t/recent/")}, needsNode: true},
		"GET /tile/*tile": {cold: []string{"entries/000"}},

		"GET /v1/admin/subjects":    {cold: []string{""}, needsSubjects: true},
		"POST /v1/subjects/erased":  {cold: []string{` {"subjects":["ann","bob"]}`}, isTenants: true, needsSubjects: true},
		"GET /v1/proof/erasure/:id": {cold: []string{f.erasedID}, needsSubjects: true},
	}
}

// exemptRoutes lists the other routes that append nothing, under the reason why no request drives them.
var exemptRoutes = map[string]string{
	"they read only what a node keeps in memory": `GET /, GET /health, GET /readyz, GET /livez, GET /metrics,
		GET /metrics/prometheus, GET /v1/openapi.yaml, GET /v1/whoami, GET /v1/manifest, GET /v1/segments, GET /checkpoint/key,
		GET /v1/admin/keys, GET /v1/admin/tier, GET /v1/admin/debug/:part, GET /cluster/status, GET /cluster/members,
		GET /cluster/leader, GET /cluster/diagnosis, GET /cluster/relay/*target`,
	"they are maintenance, which the node does for itself and which must finish": `POST /v1/admin/seal,
		POST /v1/admin/compact, POST /v1/admin/scrub, POST /v1/admin/tier, GET /v1/admin/stores, POST /v1/admin/stores/take,
		POST /v1/admin/checklist, POST /v1/admin/backup/complete, GET /v1/admin/failback, POST /v1/admin/failback,
		POST /cluster/failover, POST /v1/audits`,
	"they copy whole files under the request's context, outside the pool of cold reads": `POST /v1/admin/backup,
		GET /v1/admin/keystore/backup, GET /v1/admin/tail/:cluster`,
	"they read the ledger's own entries, with the same backend methods as the routes of the table": `GET /v1/proof/access,
		GET /checkpoint, GET /checkpoint/key/changes, GET /v1/audits, POST /v1/proof/audit, POST /v1/proof/erasure,
		GET /v1/accounts, GET /v1/units/*key, GET /v1/index, GET /v1/admin/reconcile, GET /v1/admin/tenants, GET /v1/admin/tenants/:name`,
	"it needs a node with a key store, and looks up statuses as POST /v1/subjects/erased does":         `POST /v1/admin/subjects/describe`,
	"it continues an erasure, and reads the entries and histories that POST /v1/subjects/records does": `POST /v1/admin/subjects/plaintext`,
	"it passes a key to the handlers of /v1/kv/":                                                       `*`,
}

// A slowStore counts the reads of segments, and can hold them.
type slowStore struct {
	objstore.Store
	reads  atomic.Int64
	opened atomic.Pointer[chan struct{}] // reads wait until it is closed; nil lets them pass
}

func (s *slowStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.reads.Add(1)
	if opened := s.opened.Load(); opened != nil {
		<-*opened
	}
	return s.Store.Get(ctx, key, off, n)
}

// hold makes reads wait until open is called.
func (s *slowStore) hold() (open func()) {
	opened := make(chan struct{})
	s.opened.Store(&opened)
	return func() { close(opened) }
}

// A coldFixture is a ledger whose keys under t/old/ are evicted, and whose keys under t/recent/ are not.
// Nothing is read ahead, so without a block cache a request needs the store every time or never.
type coldFixture struct {
	root, tenant   *caller
	archive        objstore.Store
	store          *slowStore // what ranges reads
	ranges         *objstore.Ranges
	oldSeq, newSeq uint64 // of t/old/100 and t/recent/0
	erasedID       string
	admissions     atomic.Int64 // reads that have passed the gate of a request
}

func startColdFixture(t *testing.T, blockCacheBytes int64, hasSubjects bool) *coldFixture {
	f := &coldFixture{archive: objstore.NewMem(objstore.MemOptions{})}
	f.openStore(t)
	c, err := config.Load(nil, nil, os.ReadFile)
	testkit.NoError(t, err)
	c.Tier.Policy.FetchReads = 0
	n := startNode(t, func(o *node.Options, _ *httpapi.Options) {
		o.Tier = wiring.TierOptions(c, f.archive, f.ranges)
		if !hasSubjects {
			o.KeyStore = nil
		}
		o.Ledger.BlockCacheBytes = blockCacheBytes
		o.Ledger.BlockBytes = 64 << 10 // too few blocks for a copy in seq order, which is a cache too
	})
	n.awaitIndex(n.connect(client.Options{}, nil).AddIndex(t.Context(), byCustomer()))
	f.root = n.as("root", "admin", "")
	f.tenant = f.root.as("app", "writer", `,"tenant":"t"`)

	for i := range 300 {
		seq := f.tenant.putForSeq(fmt.Sprintf("t/old/%03d", i), fmt.Sprintf(`{"customer":"c%d","n":1,"text":"%s"}`, i, randomText(2000)))
		if i == 100 {
			f.oldSeq = seq
		}
	}
	f.tenant.want(201, "PUT /v1/kv/t/old/large "+randomText(600<<10))
	if hasSubjects {
		f.tenant.put("t/old/ann", "v", "ann")
		f.erasedID = f.tenant.put("t/old/bob", "v", "bob")
		f.root.want(200, `POST /v1/admin/subjects/erase {"subject":"bob","tenant":"t"}`)
	}
	f.root.want(200, "POST /v1/admin/seal")
	f.tenant.want(201, "PUT /v1/kv/t/old/last v")
	f.root.want(200, "POST /v1/admin/seal") // An archive proves a segment only if a later one has its record.
	f.root.want(200, "POST /v1/admin/tier?evict=1")

	f.newSeq = f.tenant.putForSeq("t/recent/0", "v")
	f.tenant.want(201, "PUT /v1/kv/t/recent/0 v")
	f.tenant.want(201, "PUT /v1/kv/t/recent/1 v", "Idempotency-Key: once")
	f.tenant.want(201, "PUT /v1/kv/t/recent/2 v")
	return f
}

// openStore replaces f.store and f.ranges. Reads through the earlier ones no longer count.
func (f *coldFixture) openStore(t *testing.T) {
	f.store = &slowStore{Store: f.archive}
	ranges := objstore.NewRanges(f.store, objstore.RangesOptions{AheadBytes: -1, HedgeShare: -1})
	t.Cleanup(func() { testkit.NoError(t, ranges.Close()) })
	f.ranges = ranges
}

func randomText(n int) string {
	var text strings.Builder
	for text.Len() < n {
		text.WriteString(rand.Text())
	}
	return text.String()
}

// withBusyStore makes b report a busy store, and count the admissions of its reads.
func withBusyStore(b *httpapi.Backend, admissions *atomic.Int64) *httpapi.Backend {
	withGate := b.WithGate
	b.Store = busyStore{b.Store}
	b.WithGate = func(gate quota.Gate) httpapi.View { return withGate(countingGate{gate, admissions}) }
	return b
}

type busyStore struct{ httpapi.ColdStore }

func (busyStore) IsStoreBusy() bool { return true }

// wrapReads replaces the entry reader of b, with and without a gate.
func wrapReads(b *httpapi.Backend, wrap func(httpapi.EntryReader) httpapi.EntryReader) *httpapi.Backend {
	withGate := b.WithGate
	b.Reads = wrap(b.Reads)
	b.WithGate = func(gate quota.Gate) httpapi.View {
		view := withGate(gate)
		view.Reads = wrap(view.Reads)
		return view
	}
	return b
}

// A countingGate counts the reads that are admitted for a client that has not gone.
type countingGate struct {
	quota.Gate
	admissions *atomic.Int64
}

func (g countingGate) Admit() error {
	isClientWaiting := g.Context().Err() == nil
	err := g.Gate.Admit()
	if err == nil && isClientWaiting {
		g.admissions.Add(1)
	}
	return err
}

// A coldRequest is one request of the table.
type coldRequest struct {
	*coldFixture
	t            *testing.T
	api          *httpapi.API
	text         string
	name, secret string // of the access key
}

// A runningRequest is a request that is being served.
type runningRequest struct {
	response   *httptest.ResponseRecorder
	disconnect func()
	isDone     atomic.Bool
}

// A closableRecorder fails writes once its client has gone, as a connection does.
type closableRecorder struct {
	*httptest.ResponseRecorder
	client context.Context
}

func (r closableRecorder) Write(p []byte) (int, error) {
	if err := r.client.Err(); err != nil {
		return 0, err
	}
	return r.ResponseRecorder.Write(p)
}

// build returns the request, as a server receives it.
func (r coldRequest) build() *http.Request {
	var headers []string
	if strings.HasPrefix(r.text, "POST /v1/proof/answer") {
		headers = append(headers, "Content-Type: "+stateproof.AnswerMediaType)
	} else if strings.HasPrefix(r.text, "POST /v1/proof/") {
		headers = append(headers, "Content-Type: "+stateproof.MediaType)
	}
	return nodetest.NewServerRequest(r.t, "http://localhost", r.secret, r.text, headers...)
}

// start resets the counters and sends the request.
func (r coldRequest) start() *runningRequest {
	ctx, disconnect := context.WithCancel(r.t.Context())
	request := r.build().WithContext(ctx)
	running := &runningRequest{response: httptest.NewRecorder(), disconnect: disconnect}

	r.store.reads.Store(0)
	r.admissions.Store(0)
	go func() {
		defer running.isDone.Store(true)
		defer func() { _ = recover() }() // http.ErrAbortHandler
		r.api.ServeHTTP(closableRecorder{running.response, ctx}, request)
	}()
	return running
}

func (r coldRequest) awaitEnd(running *runningRequest) {
	testkit.Await(r.t, "the end of the request", running.isDone.Load)
}

func (r coldRequest) wantSuccess(running *runningRequest) {
	r.t.Helper()
	r.awaitEnd(running)
	if running.response.Code != 200 {
		r.t.Fatalf("status %d: %.300s", running.response.Code, running.response.Body)
	}
}

// startWithoutShare sends the request while its caller's share is used up, and returns once the request
// waits for the share, has reached the store or has ended.
func (r coldRequest) startWithoutShare() (_ *runningRequest, release func()) {
	release = r.api.TakeColdShare(r.name)
	running := r.start()
	testkit.Await(r.t, "progress", func() bool {
		return r.api.IsWaitingForColdShare(r.name) || r.store.reads.Load() > 0 || running.isDone.Load()
	})
	return running, release
}

func (r coldRequest) checkLocal() {
	r.wantSuccess(r.start()) // loads what a node reads only once

	running, release := r.startWithoutShare()
	if r.api.IsWaitingForColdShare(r.name) {
		r.t.Error("a local read waits for the share")
	}
	release()
	r.wantSuccess(running)
	if r.store.reads.Load() > 0 {
		r.t.Error("the request is listed as local, but reads the store")
	}
}

func (r coldRequest) checkCold() {
	r.wantSuccess(r.start()) // loads what a node reads only once

	running, release := r.startWithoutShare()
	if !r.api.IsWaitingForColdShare(r.name) || r.store.reads.Load() > 0 {
		r.t.Errorf("the request made %d reads without waiting for the share", r.store.reads.Load())
	} else if held := r.api.HeldMemory(); held > quota.SmallBytes {
		r.t.Errorf("the request holds %d bytes while it waits for the share", held)
	}
	release()
	r.wantSuccess(running)
	if r.store.reads.Load() == 0 {
		r.t.Fatal("the request is listed as cold, but does not read the store")
	}
	r.wantOnlyAdmittedReads()

	running, release = r.startWithoutShare()
	running.disconnect()
	r.awaitEnd(running)
	release()
	if reads := r.store.reads.Load(); reads > 0 {
		r.t.Errorf("%d reads for a client that left while it waited", reads)
	}

	open := r.store.hold()
	running = r.start()
	testkit.Await(r.t, "the first read", func() bool { return r.store.reads.Load() > 0 })
	running.disconnect()
	open()
	r.awaitEnd(running)
	r.wantOnlyAdmittedReads()
}

// wantOnlyAdmittedReads fails if a read has bypassed the gate, or has passed it for a client that was gone.
func (r coldRequest) wantOnlyAdmittedReads() {
	r.t.Helper()
	if reads, admitted := r.store.reads.Load(), r.admissions.Load(); reads > admitted {
		r.t.Errorf("%d reads of the store, of which %d were admitted for a waiting client", reads, admitted)
	}
}

// checkCached checks a cold request after the block cache has been filled. Only large values stay cold.
func (r coldRequest) checkCached() {
	if !strings.Contains(r.text, "large") {
		r.checkLocal()
	}
}

// requests yields the requests that pick selects from each route, with their names.
func (f *coldFixture) requests(t *testing.T, api *httpapi.API, pick func(routeReads) []string) iter.Seq2[string, coldRequest] {
	return func(yield func(string, coldRequest) bool) {
		table := f.reads()
		for _, pattern := range slices.Sorted(maps.Keys(table)) {
			start, _, _ := strings.Cut(strings.ReplaceAll(pattern, ":", "*"), "*")
			for i, rest := range pick(table[pattern]) {
				r := coldRequest{f, t, api, start + rest, "root", f.root.secret}
				if table[pattern].isTenants {
					r.name, r.secret = "app", f.tenant.secret
				}
				if !yield(fmt.Sprint(pattern, " ", i), r) {
					return
				}
			}
		}
	}
}

// run checks the requests that pick selects from each route.
func (f *coldFixture) run(t *testing.T, backend *httpapi.Backend, pick func(routeReads) []string, check func(coldRequest)) {
	for name, r := range f.requests(t, httpapi.New(httpapi.Options{Backend: httpapi.Always(backend)}), pick) {
		t.Run(name, func(t *testing.T) {
			r.t = t
			check(r)
		})
	}
}

// TestEveryReadRouteAgainstASlowStore checks that a read waits for its caller's share exactly if it needs
// the store, and that it stops when its client has gone.
func TestEveryReadRouteAgainstASlowStore(t *testing.T) {
	cold := func(r routeReads) []string {
		if r.needsSubjects {
			return nil
		}
		return r.cold
	}
	t.Run("coverage", func(t *testing.T) {
		covered := slices.Collect(maps.Keys(new(coldFixture).reads()))
		for _, patterns := range exemptRoutes {
			for pattern := range strings.SplitSeq(patterns, ",") {
				covered = append(covered, strings.TrimSpace(pattern))
			}
		}
		declared := httpapi.ReadRoutes()
		for _, pattern := range slices.Concat(declared, covered) {
			if slices.Contains(declared, pattern) != slices.Contains(covered, pattern) {
				t.Errorf("%s must be both a declared route, and in coldFixture.reads or exemptRoutes", pattern)
			}
		}
	})
	t.Run("local", func(t *testing.T) {
		f := startColdFixture(t, 64<<20, false)
		backend := withBusyStore(wiring.NewBackend(f.root.node), &f.admissions)
		f.run(t, backend, func(r routeReads) []string { return r.local }, coldRequest.checkLocal)
		f.run(t, backend, cold, coldRequest.checkCached)
	})
	t.Run("cold", func(t *testing.T) {
		f := startColdFixture(t, -1, false)
		backend := withBusyStore(wiring.NewBackend(f.root.node), &f.admissions)
		f.run(t, backend, cold, coldRequest.checkCold)
		f.checkConnections(t, backend, cold)
	})
	t.Run("archive", func(t *testing.T) {
		f := startColdFixture(t, -1, true)
		f.openStore(t)
		archive, err := readonly.Open(t.Context(), f.archive, readonly.Options{Interval: -1, Ranges: f.ranges, BlockCacheBytes: -1,
			KeyStore: &subject.Store{Objects: f.root.store, Master: f.root.master.Load}})
		testkit.NoError(t, err)
		defer archive.Close()
		served := func(r routeReads) []string {
			if r.needsNode {
				return nil
			}
			return r.cold
		}
		f.run(t, withBusyStore(httpapi.ArchiveBackend(archive), &f.admissions), served, coldRequest.checkCold)
		f.checkConnections(t, withBusyStore(httpapi.ArchiveBackend(archive), &f.admissions), served)
	})
}

// TestReadWaitsForMemoryWithoutItsShare checks one half of a deadlock. A read that waits for the share keeps
// what it has built, so a read that waits for that memory must not keep the share.
func TestReadWaitsForMemoryWithoutItsShare(t *testing.T) {
	f := startColdFixture(t, -1, false)
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(withBusyStore(wiring.NewBackend(f.root.node), &f.admissions))})
	q := stateproof.Question{Kind: stateproof.AskKeys, Values: true}
	for i := range 200 {
		q.Keys = append(q.Keys, stateproof.KeyAt{Key: fmt.Sprintf("t/old/%03d", i)})
	}
	body := (&stateproof.AnswerRequest{Question: &q}).Append(nil)
	r := coldRequest{f, t, api, "POST /v1/proof/answer " + string(body), "root", f.root.secret}

	release := api.TakeExpansionMemory()
	running := r.start()
	testkit.Await(t, "the first read", func() bool { return r.store.reads.Load() > 0 })
	testkit.Await(t, "the release of the share", func() bool { return api.IsColdShareUnused(r.name) })
	if running.isDone.Load() {
		t.Fatalf("the request has kept its share until it ended with status %d", running.response.Code)
	}

	release()
	r.wantSuccess(running)
}
