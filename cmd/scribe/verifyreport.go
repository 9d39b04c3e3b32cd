package main

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/tlog"
)

// printEvidence prints the verification steps that passed, and then a verdict: "verified", or
// "FAIL" if the proof was rejected. If the verification could not be completed, it prints only the
// steps. The caller prints the error.
func (vc *verifyCmd) printEvidence(key string, e *client.Evidence, failure error) error {
	if e == nil {
		return nil
	}
	if vc.out.json {
		return vc.printEvidenceJSON(key, e, failure == nil)
	}
	for _, s := range e.Steps {
		fmt.Fprintf(vc.out.stdout, "ok    %-10s  %s\n", s.Name, s.Detail)
	}
	if client.Refused(failure) {
		_, err := fmt.Fprintln(vc.out.stdout, "FAIL")
		return err
	}
	if failure != nil {
		return nil
	}
	_, err := fmt.Fprintf(vc.out.stdout, "%s: entry %d of %s is in the ledger of %d entries, root %s\n",
		vc.describeVerdict(e.Pinned || e.Signed), e.Record.Seq, humanize.Key(key), e.Checkpoint.Size, e.Checkpoint.Root)
	return err
}

// describeVerdict returns the verdict to print. The wording shows whether the root was checked
// against a signature or an earlier root, or only comes from the server or archive.
func (vc *verifyCmd) describeVerdict(bound bool) string {
	switch {
	case bound && !vc.trust.unsigned:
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

// recordJSON holds the fields of a record other than its key and seq.
type recordJSON struct {
	Op          string `json:"op"`
	Time        string `json:"time"`
	Principal   string `json:"principal,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Size        uint64 `json:"size"`
	ValueHash   string `json:"value_sha256"`
}

// newRecordJSON returns nil for the zero Record.
func newRecordJSON(r *tlog.Record) *recordJSON {
	if r.Op == 0 {
		return nil
	}
	return &recordJSON{r.Op.String(), time.UnixMicro(r.Time).UTC().Format(humanize.TimeLayout), r.Principal,
		r.ContentType, r.ValueSize,
		r.ValueHash.String()}
}

func (vc *verifyCmd) printEvidenceJSON(key string, e *client.Evidence, ok bool) error {
	steps := make([]jsonStep, len(e.Steps))
	for i, s := range e.Steps {
		steps[i] = jsonStep(s)
	}
	return json.NewEncoder(vc.out.stdout).Encode(struct {
		humanize.JSONKey
		Verified     bool        `json:"verified"`
		Seq          uint64      `json:"seq"`
		TreeSize     uint64      `json:"tree_size"`
		Root         string      `json:"root"`
		ValueChecked bool        `json:"value_checked"`
		Erased       bool        `json:"erased,omitempty"`
		Pinned       bool        `json:"pinned"`
		Signed       bool        `json:"signed"`
		Sealed       bool        `json:"sealed"`
		Written      *recordJSON `json:"written,omitempty"`
		Steps        []jsonStep  `json:"steps"`
	}{humanize.KeyJSON(key), ok, e.Record.Seq, e.Checkpoint.Size, e.Checkpoint.Root.String(), e.ValueChecked, e.Erased, e.Pinned,
		e.Signed, e.Segment != nil, newRecordJSON(&e.Record), steps})
}
