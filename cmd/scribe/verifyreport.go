package main

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/tlog"
)

// report prints what was checked. Of a proof that failed it prints the steps before; the error is the caller's to
// print.
func (vc *verifyCmd) printEvidence(key string, e *client.Evidence, ok bool) error {
	if e == nil {
		return nil
	}
	if vc.out.json {
		return vc.printEvidenceJSON(key, e, ok)
	}
	for _, s := range e.Steps {
		fmt.Fprintf(vc.out.stdout, "ok    %-10s  %s\n", s.Name, s.Detail)
	}
	if !ok {
		_, err := fmt.Fprintln(vc.out.stdout, "FAIL")
		return err
	}
	_, err := fmt.Fprintf(vc.out.stdout, "%s: entry %d of %s is in the ledger of %d entries, root %s\n",
		vc.verdict(e.Pinned || e.Signed), e.Record.Seq, humanize.Key(key), e.Checkpoint.Size, e.Checkpoint.Root)
	return err
}

// verdict tells a root that was checked against a signature or an earlier one from a root that only the server, or the archive, vouches
// for.
func (vc *verifyCmd) verdict(bound bool) string {
	switch {
	case bound:
		return "verified"
	case vc.exit.offline:
		return "verified against the archive's own checkpoint"
	}
	return "verified against the server's own root"
}

type jsonStep struct {
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

// jsonWritten is what a record says of its entry, beside key and seq.
type jsonWritten struct {
	Op          string `json:"op"`
	Time        string `json:"time"`
	Principal   string `json:"principal,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Size        uint64 `json:"size"`
	ValueHash   string `json:"value_sha256"`
}

// writtenJSON is nil for the zero Record.
func writtenJSON(r *tlog.Record) *jsonWritten {
	if r.Op == 0 {
		return nil
	}
	return &jsonWritten{r.Op.String(), time.UnixMicro(r.Time).UTC().Format(humanize.TimeLayout), r.Principal, r.ContentType, r.ValueSize,
		r.ValueHash.String()}
}

func (vc *verifyCmd) printEvidenceJSON(key string, e *client.Evidence, ok bool) error {
	steps := make([]jsonStep, len(e.Steps))
	for i, s := range e.Steps {
		steps[i] = jsonStep(s)
	}
	return json.NewEncoder(vc.out.stdout).Encode(struct {
		humanize.JSONKey
		Verified     bool         `json:"verified"`
		Seq          uint64       `json:"seq"`
		TreeSize     uint64       `json:"tree_size"`
		Root         string       `json:"root"`
		ValueChecked bool         `json:"value_checked"`
		Pinned       bool         `json:"pinned"`
		Signed       bool         `json:"signed"`
		Sealed       bool         `json:"sealed"`
		Written      *jsonWritten `json:"written,omitempty"`
		Steps        []jsonStep   `json:"steps"`
	}{humanize.KeyJSON(key), ok, e.Record.Seq, e.Checkpoint.Size, e.Checkpoint.Root.String(), e.ValueChecked, e.Pinned, e.Signed,
		e.Segment != nil, writtenJSON(&e.Record), steps})
}
