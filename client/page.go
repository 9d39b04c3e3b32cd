package client

import (
	"encoding/json"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/listwire"
)

// The headers of requests for lists. A node that lacks the binary form responds in JSON.
var (
	acceptList    = map[string]string{"Accept": listMediaTypes}
	jsonKeyList   = map[string]string{"Accept": listMediaTypes, "Content-Type": "application/json"}
	binaryKeyList = map[string]string{"Accept": listMediaTypes, "Content-Type": listwire.MediaType}
)

const listMediaTypes = listwire.MediaType + ", application/json"

// A listPage is a page of a list, or a response from /v1/get.
type listPage struct {
	Entries []*Entry `json:"entries"` // nil for a key that is not live
	Next    string   `json:"next"`

	AsOfSeq   *uint64 `json:"as_of_seq"`
	Position  string  `json:"position"`
	Remaining uint64  `json:"remaining"`
}

// size returns the number of entries in the state that /v1/get has read.
func (p *listPage) size() uint64 {
	if p.AsOfSeq == nil {
		return 0
	}
	return *p.AsOfSeq + 1
}

var errLongPage = errors.New("page has more entries than requested")

func (a *response) isBinaryList() bool { return a.header.Get("Content-Type") == listwire.MediaType }

// parsePage parses a page of at most limit entries, in either form.
func (a *response) parsePage(limit uint64) (*listPage, error) {
	p := new(listPage)
	if !a.isBinaryList() {
		err := json.Unmarshal(a.body, p)
		if err == nil && uint64(len(p.Entries)) > limit {
			err = errLongPage
		}
		return p, err
	}
	p.Entries = make([]*Entry, 0, min(limit, defaultPageSize))
	t, err := listwire.DecodePage(a.body, func(w *listwire.Entry) (err error) {
		if uint64(len(p.Entries)) == limit {
			return errLongPage
		}
		var e *Entry
		if w != nil {
			e, err = decodedEntry(w)
		}
		p.Entries = append(p.Entries, e)
		return err
	})
	if p.Next, p.Position, p.Remaining = t.Next, t.Position, t.Remaining; t.Size > 0 {
		p.AsOfSeq = new(t.Size - 1)
	}
	return p, err
}
