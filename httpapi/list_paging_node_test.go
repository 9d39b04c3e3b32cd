package httpapi_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

type entries = iter.Seq2[*client.Entry, error]

func seqsOf(t *testing.T, list entries) (seqs []uint64) {
	t.Helper()
	for e, err := range list {
		testkit.NoError(t, err)
		seqs = append(seqs, e.Seq)
	}
	return seqs
}

func errorOf(list entries) error {
	for _, err := range list {
		return err
	}
	return nil
}

// startSearch returns a ledger with an index, and clients that read it plainly, with state proofs and
// with signed answers. t/4 has two rows.
func startSearch(t *testing.T) (*caller, []*client.Client) {
	c := startNode(t)
	keys, admin := c.verifiers(), c.as("root", "admin", "")
	tenant := admin.as("part", "reader", `,"prefixes":["t/"]`)
	var clients []*client.Client
	for _, o := range []client.Options{{Key: admin.secret}, {Key: admin.secret, Verifiers: keys}, {Key: tenant.secret, Verifiers: keys}} {
		clients = append(clients, c.connect(o, nil))
	}
	d := byCustomer()
	d.Clear = []string{"customer"}
	_, err := clients[0].AddIndex(t.Context(), d)
	testkit.NoError(t, err)
	_, err = clients[0].AwaitIndex(t.Context(), "i", nil)
	testkit.NoError(t, err)
	for i, customer := range []string{"5", "5", "5", "5", "[5,9]", "5", "5", "6", "6"} {
		admin.want(201, fmt.Sprintf(`PUT /v1/kv/t/%d {"customer":%s,"n":1}`, i, customer))
		admin.want(201, `PUT /v1/kv/t/h {"customer":1,"n":1}`)
	}
	return admin, clients
}

func pagedLists(t *testing.T) map[string]func(*client.Client, bool, uint64, client.Paging) entries {
	return map[string]func(*client.Client, bool, uint64, client.Paging) entries{
		"query": func(c *client.Client, reverse bool, limit uint64, p client.Paging) entries {
			return c.Query(t.Context(), "i", client.QueryOptions{Reverse: reverse, Limit: limit, PageSize: 2, Paging: p})
		},
		"versions": func(c *client.Client, reverse bool, limit uint64, p client.Paging) entries {
			return c.Query(t.Context(), "i", client.QueryOptions{History: true, To: "2", Reverse: reverse, Limit: limit, PageSize: 2, Paging: p})
		},
		"range": func(c *client.Client, reverse bool, limit uint64, p client.Paging) entries {
			return c.Range(t.Context(), client.RangeOptions{Prefix: "t/", Reverse: reverse, Limit: limit, PageSize: 2, Paging: p})
		},
		"history": func(c *client.Client, reverse bool, limit uint64, p client.Paging) entries {
			return c.History(t.Context(), "t/h", client.HistoryOptions{Reverse: reverse, Limit: limit, PageSize: 2, Paging: p})
		},
	}
}

func TestPagesShowOneStateToAnyClient(t *testing.T) {
	admin, clients := startSearch(t)
	for name, list := range pagedLists(t) {
		for _, reverse := range []bool{false, true} {
			for mode, turns := range [][]*client.Client{clients[:1], clients[1:2], clients[2:], clients} {
				want := seqsOf(t, list(turns[0], reverse, 0, client.Paging{}))
				var got []uint64
				for i, cursor := 0, ""; i <= len(want)/4+1; i++ {
					got = append(got, seqsOf(t, list(turns[i%len(turns)], reverse, 4, client.Paging{After: cursor, Cursor: &cursor}))...)
					if i == 0 {
						admin.want(201, `PUT /v1/kv/t/`+map[bool]string{true: "h", false: "5"}[name == "history"]+` {"customer":5,"n":1}`)
					}
				}
				if !slices.Equal(got, want) || name == "history" && slices.IsSorted(got) != reverse {
					t.Errorf("%s, reverse %t, mode %d: got %v, want %v", name, reverse, mode, got, want)
				}
			}
		}
	}
}

// inOtherHistory returns a valid cursor whose anchor has another tag.
func inOtherHistory(cursor string, terms []string) string {
	var hashed []byte
	for _, term := range terms {
		hashed = append(binary.BigEndian.AppendUint64(hashed, uint64(len(term))), term...)
	}
	b, _ := base64.RawURLEncoding.DecodeString(cursor)
	body := b[:len(b)-8]
	body[25]++
	sum := sha256.Sum256(append(hashed, body...))
	return base64.RawURLEncoding.EncodeToString(append(body, sum[:8]...))
}

func TestCursorContinuesOnlyItsOwnList(t *testing.T) {
	_, clients := startSearch(t)
	terms := map[string][]string{"query": {"i", "", ""}, "versions": {"i", "", "2"}, "range": {"t/", "t0"}, "history": {"t/h"}}
	lists := pagedLists(t)
	for mode, c := range clients {
		for name, list := range lists {
			var cursor string
			seqsOf(t, list(c, false, 1, client.Paging{Cursor: &cursor}))
			for other, otherList := range lists {
				if err := errorOf(otherList(c, other == name, 1, client.Paging{After: cursor})); !errors.Is(err, client.ErrInvalidCursor) {
					t.Errorf("mode %d: the cursor of a %s in a %s: %v", mode, name, other, err)
				}
			}
			cursor = inOtherHistory(cursor, append([]string{name, "forward"}, terms[name]...))
			if err := errorOf(list(c, false, 1, client.Paging{After: cursor})); !client.IsCode(err, client.CodeHistoryChanged) {
				t.Errorf("mode %d: the cursor of a %s in another history: %v", mode, name, err)
			}
		}
	}
}

func TestUncoveredDocumentsAreListedAndCounted(t *testing.T) {
	admin, clients := startSearch(t)
	admin.put("t/clear", `{"customer":5,"n":1}`, "ben")
	for i := range 120 {
		admin.put(fmt.Sprint("t/several/", i), `{"customer":[5,6]}`, "ann")
	}
	admin.want(200, "GET /v1/index").has(`"documents":19`, `"encrypted":120`)
	admin.admin(200, "erase", "ann")

	customer, bounded := client.QueryOptions{Eq: []string{"5"}}, client.QueryOptions{Eq: []string{"5"}, To: "9"}
	for mode, c := range clients {
		for _, o := range []client.QueryOptions{customer, bounded} {
			var v client.IndexCoverage
			o.OnCoverage = func(found client.IndexCoverage) { v = found }
			if seqsOf(t, c.Query(t.Context(), "i", o)); v.Erased != 120 || v.OnlyErased != (o.To == "") || v.IsComplete() {
				t.Errorf("mode %d, to %q: the coverage is %+v", mode, o.To, v)
			}
		}
	}
	for _, bounded.PageSize = range []uint64{7, 120, 1000} {
		if n := len(seqsOf(t, clients[2].Uncovered(t.Context(), "i", bounded))); n != 121 {
			t.Errorf("with pages of %d, %d documents are uncovered, want 121", bounded.PageSize, n)
		}
	}
	admin.want(400, "GET /v1/index/i?uncovered=1&reverse=1")
	admin.as("narrow", "reader", `,"prefixes":["t/c"],"partial_prefix":true`).want(200, "GET /v1/index/i?eq=5&to=9&uncovered=1").has("t/clear").lacks("t/several")
}
