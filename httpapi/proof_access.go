package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/ledger"
)

// proveAccess serves /v1/proof/access: the entry that defines the caller's access key, and the
// record of the ledger's first access key, which identifies the reserved prefix. With these two
// proofs, a client can distinguish a real restriction of its access key from one that a server
// only claims.
func (h kvHandler) proveAccess(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if ifLimited, err := q.getBool("if_limited"); err != nil {
		return err
	} else if ifLimited && !c.auth.hasPrefixes() { // This needs no proof, because it leads to the stronger proofs.
		c.resp.send(http.StatusNoContent, nil)
		return nil
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if c.auth.principal == nil {
		return &problem{status: http.StatusNotFound, code: codeNoRoute, detail: "the ledger has no access keys"}
	}
	own, err := h.backend.Reads.Get(c.auth.keys.EntryKey(c.auth.principal.Name), ledger.Selector{})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "this node does not have the entry of your access key; retry, or use another node"}
	}
	if err != nil {
		return err
	}
	first, err := h.findFirstAccessKey(c.auth.keys, own)
	if err != nil {
		return err
	}
	cover := new(checkpointWait).cover(c)
	ownProof, err := portableProof(h.backend.Proofs, own.Key, own.Seq, cover)
	if err != nil {
		return err
	}
	firstProof, err := portableProof(h.backend.Proofs, first.Key, first.Seq, cover)
	if err != nil {
		return err
	}
	out := jsonenc.AppendBase64(append(c.resp.out[:0], `{"value_b64":`...), own.Value)
	out = jsonenc.AppendString(append(out, `,"proof":`...), ownProof)
	out = jsonenc.AppendString(append(out, `,"first_proof":`...), firstProof)
	c.resp.out = append(out, "}\n"...)
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// findFirstAccessKey follows the principals from an access key's entry back to the entry that was
// written anonymously. Each step goes to a smaller seq.
func (h kvHandler) findFirstAccessKey(keys *access.Table, e *ledger.Entry) (*ledger.Entry, error) {
	for e.Principal != "" {
		creator, err := h.oldestVersion(keys.EntryKey(e.Principal))
		if err != nil {
			return nil, err
		}
		if creator == nil || creator.Seq >= e.Seq {
			// A node has written e, as it does for a recovered admin key.
			return h.searchFirstAccessKey(keys)
		}
		e = creator
	}
	return e, nil
}

// searchFirstAccessKey returns the key and seq of the oldest entry among the access keys. Unlike
// findFirstAccessKey, it may have to read every segment before that entry.
func (h kvHandler) searchFirstAccessKey(keys *access.Table) (*ledger.Entry, error) {
	only := privacy.SelectPrefixes(string(keys.EntryKey("")))
	it, err := h.backend.Reads.Entries(ledger.EntriesOptions{Only: only, KeysOnly: true})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	if !it.Next() {
		return nil, cmp.Or(it.Err(), errors.New("the ledger has no entry for its first access key"))
	}

	first := &ledger.Entry{}
	first.Key, first.Seq = bytes.Clone(it.Entry().Key), it.Entry().Seq
	return first, nil
}

// oldestVersion returns the key, seq and principal of the oldest version of key, or nil.
func (h kvHandler) oldestVersion(key []byte) (oldest *ledger.Entry, _ error) {
	it, err := h.backend.Reads.History(key, math.MaxUint64, false)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for it.Next() {
		oldest = &ledger.Entry{}
		oldest.Key, oldest.Seq, oldest.Principal = key, it.Entry().Seq, it.Entry().Principal
	}
	return oldest, it.Err()
}
