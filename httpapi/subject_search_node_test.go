package httpapi_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/ledger"
)

// A countingReader counts the encrypted entries that the API reads in seq order.
type countingReader struct {
	httpapi.EntryReader
	count *atomic.Int64
}

func (b countingReader) Entries(o ledger.EntriesOptions) (ledger.Iterator, error) {
	it, err := b.EntryReader.Entries(o)
	return countingIterator{it, b.count}, err
}

type countingIterator struct {
	ledger.Iterator
	count *atomic.Int64
}

func (it countingIterator) Next() bool {
	ok := it.Iterator.Next()
	if ok && erasure.IsEnvelope(it.Entry().ContentType) {
		it.count.Add(1)
	}
	return ok
}

// putMany writes n values for a subject under a prefix, and returns the subject's id.
func (c *caller) putMany(prefix, name string, n int) string {
	var ops []string
	for i := 1; i < n; i++ {
		ops = append(ops, putOp(fmt.Sprint(prefix, name, i), "v", `,"subject":"`+name+`"`))
	}
	c.want(201, batchOf(ops...))
	return c.put(prefix+name, "v", name)
}

// wantSubjects checks the caller's list of subjects, in pages of limit.
func (c *caller) wantSubjects(limit int, want ...string) {
	c.t.Helper()
	var got []string
	for cursor := ""; ; {
		page := decode[struct {
			Subjects []entry
			Next     string
		}](c, c.want(200, fmt.Sprintf("GET /v1/admin/subjects?limit=%d&cursor=%s", limit, cursor)).body)
		for _, s := range page.Subjects {
			got = append(got, s.SubjectID)
		}
		cursor = page.Next
		if cursor == "" {
			break
		}
		if !slices.Contains(want, cursor) {
			c.t.Fatalf("the cursor reveals the subject %s", cursor)
		}
	}
	slices.Sort(want)
	if !slices.Equal(got, want) {
		c.t.Fatalf("pages of %d list %v, want %v", limit, got, want)
	}
}

func TestTenantReadsOneValueOfEachSubject(t *testing.T) {
	var api httpapi.Options
	admin, shop, clinic := startTenants(t, func(_ *node.Options, o *httpapi.Options) { api = *o })
	read := new(atomic.Int64)
	count := func(r httpapi.EntryReader) httpapi.EntryReader { return countingReader{r, read} }
	api.Backend = httpapi.Always(wrapReads(wiring.NewBackend(admin.node), count))
	admin.serve(httpapi.New(api))

	var ann string
	for range 2 { // in a segment, and in the memtable
		admin.want(200, "POST /v1/admin/seal")
		ann = shop.putMany("shop/", "ann", 50)
		shop.putMany("shop/", "eve", 50)
		clinic.putMany("clinic/", "ann", 50)
	}
	bob := shop.putMany("shop/", "bob", 50)
	shop.want(201, "PUT /v1/kv/shop/plain") // A watch reads the entry before its start, for its position.
	watch := fmt.Sprint("/v1/watch?erasures=1&from=", admin.node.Ledger().NextSeq())
	clinic.admin(200, "erase", "ann")
	shop.admin(200, "erase", "ann")
	shop.admin(200, "erase", "bob")

	for _, move := range []string{"scrub", "seal", "tier?evict=1"} {
		admin.want(200, "POST /v1/admin/"+move)
		read.Store(0)
		shop.wantSubjects(10, ann, bob)
		if n := read.Swap(0); n != 2 {
			t.Errorf("after %s, the list of 2 subjects read %d values", move, n)
		}
		next := shop.lines(watch)
		next().has(ann)
		next().has(bob)
		if n := read.Load(); n != 2 {
			t.Errorf("after %s, the watch of 2 erasures read %d values", move, n)
		}
	}
}

func TestTenantFindsSubjectsInAllKindsOfSegment(t *testing.T) {
	var older olderSegments
	admin := startNode(t, older.apply).as("root", "admin", "")
	shop, clinic := admin.as("shop", "writer", `,"tenant":"shop","manage_subjects":true,"prefixes":["shop/old"],"partial_prefix":true`), admin.addTenant("clinic")
	old := shop.put("shop/old", "v", "old")
	foreign := []string{clinic.put("clinic/old", "v", "old")}
	older.seal(admin)

	// Only the last value of this subject is the shop's, which gets that prefix afterward.
	admin.putMany("other/", "shared", 300)
	shared := admin.put("shop/shared", "v", "shared")
	shop = admin.as("whole", "writer", `,"tenant":"shop","manage_subjects":true`)
	twice := shop.putMany("shop/", "twice", 3)
	shop.admin(200, "erase", "twice")
	shop.put("shop/again", "v", "twice")
	sinceFirstErasure := admin.node.Ledger().NextSeq()
	clinic.admin(200, "erase", "old")
	for i := range 8 {
		foreign = append(foreign, clinic.put(fmt.Sprint("clinic/", i), "v", fmt.Sprint(i)))
		clinic.admin(200, "erase", fmt.Sprint(i))
	}
	shop.admin(200, "erase", "twice")
	admin.adminByID(200, "erase", shared)
	shop.admin(200, "erase", "old")

	for _, move := range []string{"scrub", "seal", "tier?evict=1"} {
		admin.want(200, "POST /v1/admin/"+move)
		for _, limit := range []int{1, 3, 100} {
			shop.wantSubjects(limit, old, shared, twice)
			clinic.wantSubjects(limit, foreign...)
		}
		for _, from := range []uint64{0, sinceFirstErasure} {
			next := shop.lines(fmt.Sprint("/v1/watch?erasures=1&op=delete&from=", from))
			if from == 0 {
				next().has(twice, `"erased_through":1`)
			}
			next().has(twice, `"erased_through":2`)
			next().has(shared)
			next().has(old)
		}
		shop.lines("/v1/watch?erasures=1&op=delete&from=0&prefix=shop/again")().has(twice, `"erased_through":2`)
		shop.want(200, "GET /v1/proof/erasure/"+shared)
		clinic.want(404, "GET /v1/proof/erasure/"+shared)
	}
}
