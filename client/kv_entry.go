package client

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Op is the operation of an entry.
type Op string

const (
	OpPut     Op = "put"
	OpDelete  Op = "delete"
	OpSegment Op = "segment" // the ledger's own record of a segment or in-memory tree
	OpCheck   Op = "check"   // an operation of a batch that appends no entry; see CheckKey
	OpAdd     Op = "add"     // an operation of a batch that appends a put; see Client.Add
)

// An Entry is one entry of the ledger. Its JSON form is that of the HTTP API.
type Entry struct {
	Seq         uint64
	Time        time.Time // whole microseconds, UTC
	Op          Op
	Key         string
	Value       []byte // valid if HasValue is set
	HasValue    bool
	Size        uint64 // size of the value, set even without HasValue
	ContentType string
	Principal   string
	LeafHash    merkle.Hash
	Batch       Batch  // zero if the entry is not known to be part of a batch; never proven
	Proven      Proven // what is proven about the list that returned the entry; not in the JSON form

	// SubjectID is set if the value is encrypted. Subject and Salt are then set together with the
	// value, and are as in Value. An erased entry has no value.
	SubjectID, Subject string
	Salt               []byte
	Erased             bool
	// Expired accompanies Erased if the value has outlived its tenant's retention. The subject's newer
	// values may be readable. Expired follows the subject's latest status, so erasing the person clears it.
	Expired bool
	// KeyMissing indicates that the entry has no value, because the key store lacks the key that
	// encrypts it. Lost is also set once an operator has given up that key. Neither is proven.
	KeyMissing, Lost bool
}

// A Batch identifies the entries that one batch appended: Count entries starting at FirstSeq.
type Batch struct {
	FirstSeq uint64 `json:"first_seq"`
	Count    uint64 `json:"count"`
}

func (b Batch) contains(seq uint64) bool {
	return b.FirstSeq <= seq && seq < b.FirstSeq+b.Count
}

type wireEntry struct {
	Seq         *uint64 `json:"seq"`
	Time        string  `json:"time"`
	Op          Op      `json:"op"`
	Key         *string `json:"key,omitempty"`
	KeyB64      *string `json:"key_b64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueB64    *string `json:"value_b64,omitempty"`
	Size        *uint64 `json:"size,omitempty"`
	ContentType string  `json:"content_type,omitempty"`
	Principal   string  `json:"principal,omitempty"`
	Batch       Batch   `json:"batch,omitzero"`
	LeafHash    string  `json:"leaf_hash"`
	wireSubject
	Expired    bool `json:"expired,omitempty"`
	KeyMissing bool `json:"key_missing,omitempty"`
	Lost       bool `json:"lost,omitempty"`
}

// MarshalJSON encodes the entry as the server does.
func (e *Entry) MarshalJSON() ([]byte, error) {
	w := wireEntry{Seq: &e.Seq, Time: e.Time.UTC().Format(timeLayout), Op: e.Op, Size: &e.Size,
		ContentType: e.ContentType, Principal: e.Principal, Batch: e.Batch, LeafHash: e.LeafHash.String(),
		Expired: e.Expired, KeyMissing: e.KeyMissing, Lost: e.Lost}
	w.Key, w.KeyB64 = splitBytes(e.Key)
	w.wireSubject = wireSubject{SubjectID: nilIfZero(e.SubjectID), Subject: nilIfZero(e.Subject),
		Salt: nilIfZero(base64.StdEncoding.EncodeToString(e.Salt)), Erased: nilIfZero(e.Erased)}
	if e.HasValue {
		w.Value, w.ValueB64 = splitBytes(string(e.Value))
	}
	return json.Marshal(&w)
}

// UnmarshalJSON decodes an entry in the server's encoding.
func (e *Entry) UnmarshalJSON(data []byte) error {
	var w struct {
		wireEntry
		Subject any `json:"subject"` // false if the key is missing
	}
	if err := json.Unmarshal(data, &w); err != nil {
		return err
	}
	if w.Seq == nil {
		return fmt.Errorf("client: an entry has no seq")
	}
	out := Entry{Seq: *w.Seq, Op: w.Op, ContentType: w.ContentType, Principal: w.Principal, Batch: w.Batch}
	var err error
	if out.Time, err = parseTime(w.Time); err != nil {
		return fmt.Errorf("client: entry %d: %w", out.Seq, err)
	}
	var hasKey bool
	if out.Key, hasKey, err = verify.JoinBytes(w.Key, w.KeyB64); err != nil {
		return fmt.Errorf("client: entry %d has an invalid key: %w", out.Seq, err)
	}
	if !hasKey {
		return fmt.Errorf("client: entry %d has no key", out.Seq)
	}
	value, hasValue, err := verify.JoinBytes(w.Value, w.ValueB64)
	if err != nil {
		return fmt.Errorf("client: entry %d has an invalid value: %w", out.Seq, err)
	}
	if hasValue {
		out.Value, out.HasValue = []byte(value), true
	}
	if w.Size != nil {
		out.Size = *w.Size
	}
	if out.LeafHash, err = merkle.ParseHash(w.LeafHash); err != nil {
		return fmt.Errorf("client: entry %d: leaf_hash: %w", out.Seq, err)
	}
	if name, ok := w.Subject.(string); ok {
		w.wireSubject.Subject = &name
	} else if w.Subject != nil && !w.KeyMissing {
		return fmt.Errorf("client: entry %d has an invalid subject", out.Seq)
	}
	c, err := w.ToContent()
	if err != nil {
		return fmt.Errorf("client: entry %d: %w", out.Seq, err)
	}
	out.SubjectID, out.Subject, out.Salt, out.Erased = c.SubjectID, c.Subject, c.Salt, c.Erased
	out.Expired, out.KeyMissing, out.Lost = w.Expired, w.KeyMissing, w.Lost
	if err := out.checkFields(); err != nil {
		return err
	}
	*e = out
	return nil
}

// decodedEntry returns a copy of an entry of a binary page.
func decodedEntry(w *listwire.Entry) (*Entry, error) {
	e := &Entry{Seq: w.Seq, Time: time.UnixMicro(w.Time).UTC(), Op: Op(tlog.Op(w.Op).String()), Key: string(w.Key),
		Value: bytes.Clone(w.Value), HasValue: w.Flags&listwire.HasValue != 0, Size: w.Size,
		ContentType: string(w.ContentType), Principal: string(w.Principal), LeafHash: w.Leaf, Batch: Batch{w.BatchFirst, w.BatchCount},
		SubjectID: hex.EncodeToString(w.SubjectID), Subject: string(w.Subject), Salt: append([]byte(nil), w.Salt...),
		Erased: w.Flags&listwire.Erased != 0, Expired: w.Flags&listwire.Expired != 0,
		KeyMissing: w.Flags&listwire.KeyMissing != 0, Lost: w.Flags&listwire.Lost != 0}
	return e, e.checkFields()
}

// checkFields returns an error if the fields of a decoded entry contradict each other.
func (e *Entry) checkFields() error {
	// Only an encrypted value that is neither shown nor erased can lack its encryption key.
	canLackKey := !e.HasValue && !e.Erased && e.SubjectID != ""
	switch {
	case e.Op != OpPut && e.Op != OpDelete && e.Op != OpSegment:
		return fmt.Errorf("client: entry %d has unknown op %.20q", e.Seq, e.Op)
	case e.Batch != (Batch{}) && !e.Batch.contains(e.Seq):
		// Watches and statements take the extent of a batch from any of its entries.
		return fmt.Errorf("client: entry %d is not part of its batch", e.Seq)
	case e.HasValue && e.Size != uint64(len(e.Value)):
		return fmt.Errorf("client: entry %d has a value of %d bytes, but its size is %d", e.Seq, len(e.Value), e.Size)
	case e.Expired && !e.Erased:
		// An expiry is a kind of erasure, and only an erased value gets the proof of one.
		return fmt.Errorf("client: entry %d is expired, but not erased", e.Seq)
	case (e.KeyMissing && !canLackKey) || (e.Lost && !e.KeyMissing):
		// Readers accept KeyMissing in place of a value without a proof, so a server could
		// otherwise withhold a plain value with it. Lost only qualifies KeyMissing.
		return fmt.Errorf("client: entry %d cannot lack its key", e.Seq)
	}
	return nil
}

func (e *Entry) toContent() content {
	return content{Value: e.Value, HasValue: e.HasValue, SubjectID: e.SubjectID, Subject: e.Subject, Salt: e.Salt,
		Erased: e.Erased, Expired: e.Expired}
}
