//go:build sdk

package sdk

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// stallTime is how long a write stays uncommitted. A correct client passes with any duration, and
// a read that does not wait is caught if it ends within this one.
const stallTime = 150 * time.Millisecond

// sdkPastTime reads as of a time just after a write was stamped, while that write cannot commit.
// Every kind of read must include the write.
func sdkPastTime(t *testing.T) {
	const prefix, key = "books/", "books/shop"
	c := e2e.FormCluster(t, e2e.ClusterOptions{Linked: true})
	e2e.AwaitSigningKey(t, c.Nodes...)
	leader := c.Leader()
	followers := c.Except(leader)
	verify := []string{leader.VerifierKey()}
	admin := newLedgerReader(t, client.Options{}, leader.URL("")).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	ledger := newLedgerReader(t, client.Options{Key: admin}, leader.URL(""))
	tenant := ledger.addKey(t, client.AccessKey{Name: "tenant", Role: "writer", Prefixes: []string{prefix}})
	_, err := ledger.AddIndex(t.Context(), client.IndexDefinition{Name: "owners", Prefix: prefix, Fields: []client.IndexField{{Path: "owner"}}})
	testkit.NoError(t, err)
	_, err = ledger.AwaitIndex(t.Context(), "owners", nil)
	testkit.NoError(t, err)

	writes := 0
	write := func() {
		writes++
		value := fmt.Sprintf(`{"owner":"ann","write":%d}`, writes)
		if _, err := ledger.Put(t.Context(), key, []byte(value), client.PutOptions{}); err != nil {
			t.Error(err)
		}
	}
	lastIndex := func() uint64 {
		status, err := ledger.Status(t.Context())
		testkit.NoError(t, err)
		return status.LastIndex
	}
	reads := []struct {
		timeField string
		request   sdkRequest
	}{
		{"as_of_time", keyRequest("get", key)},
		{"as_of_time", sdkRequest{"op": "get_many", "keys": [][]byte{[]byte(key)}}},
		{"as_of_time", prefixRequest("range", prefix)},
		{"as_of_time", sdkRequest{"op": "query", "index": "owners", "eq": []string{"ann"}}},
		{"to_time", keyRequest("history", key)},
		{"to_time", prefixRequest("entries", prefix)},
		{"to_time", keyRequest("statement", key)},
	}
	group := newDriverGroup(t)
	for mode, options := range map[string]sdkRequest{"unverified": {"access_key": admin},
		"verified": {"access_key": admin, "verify": verify}, "tenant": {"access_key": tenant, "verify": verify}} {
		for i, read := range reads {
			stage := fmt.Sprint(mode, "/", read.request["op"], i)
			write()
			// A first read has the proofs prepared, so that the second does not wait for the log.
			group.run(stage+"/before", func(_ *testing.T, d *driver) {
				d.open(options, c.Nodes[i%len(c.Nodes)].URL(""))
				d.read(read.request.with(read.timeField, time.Now()))
			})

			c.Links.SetBetween([]*e2e.Peer{leader}, followers, e2e.Condition{AppendsStalled: true})
			before := lastIndex()
			var writing sync.WaitGroup
			writing.Go(write)
			e2e.Eventually(t, func() string {
				if lastIndex() == before {
					return "the leader has not proposed the write"
				}
				return ""
			})
			midnight := time.Now()
			time.AfterFunc(stallTime, c.Links.Heal)
			request := read.request.with(read.timeField, midnight)
			first := make([][]string, len(languages))
			group.run(stage+"/during", func(_ *testing.T, d *driver) {
				first[slices.Index(languages, d.language)], _ = d.read(request)
			})
			writing.Wait()
			group.run(stage+"/after", func(t *testing.T, d *driver) {
				got := first[slices.Index(languages, d.language)]
				if later, a := d.read(request); len(later) == 0 || !slices.Equal(got, later) {
					t.Errorf("%v: got %q, and later %q (%s)", request, got, later, strings.TrimSpace(a.Kind+" "+a.Message))
				}
			})
		}
	}
}
