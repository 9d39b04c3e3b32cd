package client

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

var errNothingProven = errors.New("client: the evidence is of no proof")

// Portable returns what was proven as a text that CheckPortable, and every other reader of C2SP tlog-proof, can check without a server.
// It has the entry's record: who wrote what, when; and the hash of the value, not the value itself. A proof whose checkpoint is not signed
// convinces nobody, so it is an *UnsignedError.
func (e *Evidence) Portable() (string, error) {
	p := e.proof
	if p == nil {
		return "", errNothingProven
	}
	if _, signatures, err := tlog.ParseCheckpoint(p.Ledger.Checkpoint); err == nil && signatures == "" {
		return "", &UnsignedError{Checkpoint: e.Checkpoint}
	}
	t := tlog.Proof{Extra: p.Record, Index: p.Ledger.Index, Path: p.Ledger.Proof, Checkpoint: p.Ledger.Checkpoint}
	return t.Text()
}

// CheckPortable checks a portable proof by itself: that one of the keys has signed a checkpoint of the ledger that has the entry. An old
// proof takes the key of its time. Whether the entry is still its key's newest, it does not show. Errors are told by Refused; the Evidence
// beside one has the steps that passed before it.
func CheckPortable(text string, verifiers ...string) (*Evidence, error) {
	p, c, err := parsePortable(text)
	if err != nil {
		return &Evidence{}, err
	}
	if err := openSigned(p.Ledger.Checkpoint, c, verifiers); err != nil {
		return &Evidence{}, err
	}
	e, err := p.Check(Claim{Key: p.Key})
	signature := Step{"signature", fmt.Sprintf("of %s, %d entries, by %s", c.Origin, c.Size, strings.Join(trustedOf(p.Ledger.Checkpoint, verifiers), ", "))}
	e.Steps = append([]Step{signature}, e.Steps...)
	if err == nil {
		e.markSigned()
	}
	return e, err
}

// parsePortable reads a portable proof as that of the entry whose record it has. Nothing is checked.
func parsePortable(text string) (*Proof, tlog.Checkpoint, error) {
	t, err := tlog.ParseProof(text)
	if err != nil {
		return nil, tlog.Checkpoint{}, refuse("document", "%w", err)
	}
	c, _, err := tlog.ParseCheckpoint(t.Checkpoint)
	if err != nil {
		return nil, c, refuse("checkpoint", "%w", err)
	}
	if t.Extra == nil {
		return nil, c, refuse("record", "there is none, so nobody can tell what was proven")
	}
	r, err := tlog.ParseRecord(t.Extra)
	if err != nil {
		return nil, c, refuse("record", "%w", err)
	}
	return &Proof{Key: string(r.Key), Seq: r.Seq, Record: t.Extra, LeafHash: merkle.LeafHash(t.Extra), ValueHash: r.ValueHash,
		Ledger: LedgerProof{Index: t.Index, TreeSize: c.Size, Root: c.Root, Proof: t.Path, Checkpoint: t.Checkpoint}}, c, nil
}

// CheckValue checks that a value is the one that was proven.
func (e *Evidence) CheckValue(value []byte) error {
	if e.proof == nil {
		return errNothingProven
	}
	return checkValue(e.proof, e, Claim{Value: value, HasValue: true})
}
