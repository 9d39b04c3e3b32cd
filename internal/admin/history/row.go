package history

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

const (
	opErasure = "erasure"
	opExpiry  = "expiry"
)

// A Row is a put, a delete, an erasure or an expiry. A key or value that is not UTF-8 is in the field
// for its bytes, and not in the one for its text.
type Row struct {
	Seq         int64     `json:"seq" parquet:"seq"`
	Time        time.Time `json:"time" parquet:"time,timestamp(microsecond)"`
	Op          string    `json:"op" parquet:"op"`
	Writer      string    `json:"writer,omitempty" parquet:"writer,optional"`
	Batch       int64     `json:"batch" parquet:"batch"` // the batch's first seq, or else Seq
	Key         string    `json:"key,omitempty" parquet:"key,optional"`
	KeyBytes    []byte    `json:"key_b64,omitempty" parquet:"key_bytes,optional"`
	Value       *string   `json:"value,omitempty" parquet:"value,optional"`
	ValueBytes  []byte    `json:"value_b64,omitempty" parquet:"value_bytes,optional"`
	ContentType string    `json:"content_type,omitempty" parquet:"content_type,optional"`
	SubjectID   string    `json:"subject_id,omitempty" parquet:"subject_id,optional"`
	Omitted     string    `json:"omitted,omitempty" parquet:"omitted,optional"` // why a put has no value
}

// Size returns the approximate size of the row's data in bytes.
func (r *Row) Size() int64 {
	n := 32 + len(r.Writer) + len(r.Key) + len(r.KeyBytes) + len(r.ValueBytes) + len(r.ContentType) + len(r.SubjectID)
	if r.Value != nil {
		n += len(*r.Value)
	}
	return int64(n)
}

// IsInternal reports whether e is one of the ledger's own entries, and has no row.
func (o *Options) IsInternal(e *client.Entry, own OwnRecords) bool {
	isStructural := e.Op == client.OpSegment || system.IsPrincipal(e.Principal) || e.Principal == system.FilterPrincipal
	return isStructural || own.IsOmitted(e, o.Prefix)
}

// EntryRow converts a put or delete. Without o.SubjectValues, e may have been listed as it is stored.
func (o *Options) EntryRow(e *client.Entry) (Row, error) {
	r := Row{Seq: int64(e.Seq), Time: e.Time, Op: string(e.Op), Writer: e.Principal, Batch: int64(e.Seq), Key: e.Key,
		ContentType: e.ContentType, SubjectID: e.SubjectID}
	if e.Batch.Count > 0 {
		r.Batch = int64(e.Batch.FirstSeq)
	}
	if !utf8.ValidString(e.Key) {
		r.Key, r.KeyBytes = "", []byte(e.Key)
	}
	switch envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType); {
	case e.Op == client.OpDelete:
	case !o.SubjectValues && isEncrypted:
		r.ContentType, r.SubjectID, r.Omitted = envelope.ContentType, envelope.Key.Subject.String(), "subject"
	case !o.SubjectValues && e.SubjectID != "":
		// A watch cannot deliver an entry as it is stored, so the node has decrypted this value.
		r.Omitted = "subject"
	case e.Expired:
		r.Omitted = "expired"
	case e.Erased:
		r.Omitted = "erased"
	case e.Lost:
		r.Omitted = "lost"
	case e.KeyMissing:
		return r, fmt.Errorf("the subject key of entry %d is missing; start again without --subject-values, or run scribe subject restore "+
			"unless the source is an archive or a backup from before the subject's erasure", e.Seq)
	case !e.HasValue && e.Size > 0:
		return r, errors.New("the ledger returned keys without values; use an access key whose role can read values")
	case utf8.Valid(e.Value):
		r.Value = new(string(e.Value))
	default:
		r.ValueBytes = e.Value
	}
	r.ContentType = strings.ToValidUTF8(r.ContentType, "\uFFFD")
	return r, nil
}

// ErasureRow converts an erasure or an expiry.
func ErasureRow(e client.Erasure) Row {
	op := opErasure
	if e.Expired {
		op = opExpiry
	}
	return Row{Seq: int64(e.Seq), Time: e.Time, Op: op, Batch: int64(e.Seq), SubjectID: e.SubjectID}
}
