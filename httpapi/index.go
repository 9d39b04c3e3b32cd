package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// indexJSON describes an index.
type indexJSON struct {
	Name      string           `json:"name"`
	ID        uint32           `json:"id"`
	Prefix    *string          `json:"prefix,omitempty"`
	PrefixB64 []byte           `json:"prefix_b64,omitempty"`
	Fields    []indexFieldJSON `json:"fields"`
	State     string           `json:"state"`
	Progress  float64          `json:"progress"`
	// Supplement is the state of the newest supplement, and Clear has its fields.
	Supplement string   `json:"supplement,omitempty"`
	Clear      []string `json:"clear,omitempty"`
	*indexCountsJSON
}

type indexFieldJSON struct {
	Path string     `json:"path"`
	Type index.Type `json:"type"`
}

// indexCountsJSON counts the versions of all keys in an index, so it is not sent to a caller with
// prefixes.
type indexCountsJSON struct {
	Documents uint64 `json:"documents"`
	Rows      uint64 `json:"rows"`
	Skipped   struct {
		NotJSON      uint64 `json:"not_json"`
		MissingField uint64 `json:"missing_field"`
		WrongType    uint64 `json:"wrong_type"`
		TooLong      uint64 `json:"too_long"`
		Encrypted    uint64 `json:"encrypted,omitempty"`
	} `json:"skipped"`
}

// describeIndex describes x. A table can be newer than the readable entries, and an index answers
// only once the entry that completes it is readable.
func (h indexHandler) describeIndex(c *call, x *index.Index, withCounts bool) indexJSON {
	size := h.backend.Reads.NextSeq()
	out := indexJSON{Name: x.Name, ID: x.ID, Prefix: &x.Prefix, State: "ready", Progress: 1}
	if !utf8.ValidString(x.Prefix) {
		out.Prefix, out.PrefixB64 = nil, []byte(x.Prefix)
	}
	for _, f := range x.Fields {
		out.Fields = append(out.Fields, indexFieldJSON{f.Path, f.Type})
	}
	if !x.Ready || x.Completed >= size {
		out.State, out.Progress = "building", backfillProgress(x)
	}
	if x.Pending.Exists || (x.Supplement.Exists && x.Declared >= size) {
		out.Supplement, out.Progress = "building", backfillProgress(x)
	} else if x.Supplement.Exists {
		out.Supplement = "ready"
	}
	out.Clear = privacy.ListClearPaths(x)
	if withCounts {
		out.indexCountsJSON = &indexCountsJSON{Documents: x.Outcomes[index.Indexed], Rows: x.Rows}
		s := &out.Skipped
		s.NotJSON, s.MissingField = x.Outcomes[index.NotJSON], x.Outcomes[index.MissingField]
		s.WrongType, s.TooLong = x.Outcomes[index.WrongType], x.Outcomes[index.TooLong]
		inClear := countIndexedInClear(c, x)
		s.Encrypted, out.Documents, out.Rows = x.Outcomes[index.Encrypted]-inClear, out.Documents+inClear, out.Rows+inClear
	}
	return out
}

// countIndexedInClear returns the number of encrypted versions that have a row with a value of the
// first field. The table does not count them, so it subtracts the others, whose rows are adjacent.
// It returns 0 if those are unreadable, because the list of indexes must remain available.
func countIndexedInClear(c *call, x *index.Index) uint64 {
	n := x.Outcomes[index.Encrypted]
	if n == 0 || x.Supplement.Clear == 0 || c.admitScan() != nil {
		return 0
	}
	rows := x.Supplement.Place(x.ID, x.Reach(index.Query{}).Uncovered[0])
	it, err := c.backend.Reads.Scan(ledger.ScanOptions{Start: rows.Start, End: rows.End, AsOf: c.backend.Reads.NextSeq() - 1, KeysOnly: true, Yield: c.turn.yield})
	if err != nil {
		return 0
	}
	defer it.Close()
	for n > 0 && it.Next() {
		if row, _ := x.ParseRow(it.Entry().Key); row.IsEncrypted {
			n--
		}
	}
	if it.Err() != nil {
		return 0
	}
	return n
}

func backfillProgress(x *index.Index) float64 { return float64(x.Backfilled) / float64(x.Added+1) }

// canSeeIndex reports whether the caller is allowed to see any key that d covers.
func (az *authorization) canSeeIndex(d *index.Definition) bool {
	return len(az.visibleSpans([]byte(d.Prefix), access.After(d.Prefix))) > 0
}

// listIndexes serves GET /v1/index.
func (h indexHandler) listIndexes(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	out := []indexJSON{}
	for _, x := range h.backend.Reads.Indexes().All() {
		if c.auth.canSeeIndex(x.Definition) {
			out = append(out, h.describeIndex(c, &x, !c.auth.hasPrefixes()))
		}
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Indexes []indexJSON `json:"indexes"`
	}{out})
}

// addIndex serves POST /v1/admin/indexes. It does not wait for the backfill.
func (h indexHandler) addIndex(c *call) error {
	d, err := readIndexRequest(c)
	if err != nil {
		return err
	}
	c.auth.subject = d.Name
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	if d.isRebuild {
		err = h.rebuildIndex(wait, c, &d)
	} else {
		err = h.backend.Member.Indexes.AddIndex(wait, c.auth.principalName(), d.Definition)
	}
	if err != nil {
		return err
	}
	x := h.backend.Reads.Indexes().Find(d.Name)
	if x == nil {
		return &problem{status: http.StatusConflict, code: codeIndexConflict, detail: "the index was added, but another request has dropped it"}
	}
	return c.resp.encodeJSON(http.StatusCreated, h.describeIndex(c, x, true))
}

// rebuildIndex begins a rebuild. If r names no clear fields, the index keeps those that it has.
func (h indexHandler) rebuildIndex(wait context.Context, c *call, r *indexRequest) error {
	if err := c.read.awaitConsistency(new(query)); err != nil {
		return err
	}
	x := h.backend.Reads.Indexes().Find(r.Name)
	if x == nil {
		return indexNotFound(r.Name)
	}
	d := *x.Definition
	if err := d.SetClear(r.clear); err != nil {
		return badRequest(access.Redact(err.Error()))
	}
	d.Clear = cmp.Or(d.Clear, x.NewestSupplement().Clear)
	if err := h.backend.Member.Indexes.RebuildIndex(wait, c.auth.principalName(), d); !errors.Is(err, index.ErrNotFound) {
		return err
	}
	return indexNotFound(r.Name)
}

// dropIndex serves DELETE /v1/admin/indexes/<name>.
func (h indexHandler) dropIndex(c *call) error {
	name, err := parseIndexName(c)
	if err != nil {
		return err
	}
	c.auth.subject = name
	wait, cancel := c.req.waitContext()
	defer cancel()
	if err := h.backend.Member.Indexes.DropIndex(wait, c.auth.principalName(), name); errors.Is(err, index.ErrNotFound) {
		return indexNotFound(name)
	} else if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Name string `json:"name"`
	}{name})
}

// parseIndexName returns the name in the request's path.
func parseIndexName(c *call) (string, error) {
	name, ok := appendUnescaped(nil, c.req.rawKey)
	if !ok {
		return "", badRequest("the name has invalid percent-encoding")
	}
	if err := index.CheckName(string(name)); err != nil {
		return "", badRequest(access.Redact(err.Error()))
	}
	return string(name), nil
}

// findReadyIndex returns the named index, if the caller can see it and it can answer queries.
func findReadyIndex(c *call, table *index.Table, name string) (*index.Index, error) {
	x := table.Find(name)
	switch {
	case x == nil || !c.auth.canSeeIndex(x.Definition):
		return nil, indexNotFound(name)
	case !x.Ready:
		return nil, &problem{status: http.StatusConflict, code: codeIndexBuilding,
			detail: fmt.Sprintf("index %s is %d%% built, and answers once it is complete; see scribe index status", name, int(100*backfillProgress(x)))}
	}
	return x, nil
}

func indexNotFound(name string) *problem {
	return &problem{status: http.StatusNotFound, code: codeIndexNotFound,
		detail: "no index is named " + access.Redact(name) + "; see scribe index list"}
}

// hiddenIndexKey returns the problem for a read of a key that belongs to the indexes.
func hiddenIndexKey() *problem {
	return &problem{status: http.StatusNotFound, code: codeKeyNotFound,
		detail: "the key is reserved for indexes; list their entries with /v1/range?index_rows=1"}
}
