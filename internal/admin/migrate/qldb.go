package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// redactedType is the content type of the value that replaces a redacted revision.
const redactedType = "application/vnd.scribe.redacted+json"

var dropStatement = lazy.Regexp(`(?i)^\s*DROP\s+TABLE\s+"?(\w+)`)

// A block is a transaction in a QLDB journal.
type block struct {
	Address struct {
		StrandID   string `json:"strandId"`
		SequenceNo *int64 `json:"sequenceNo"`
	} `json:"blockAddress"`
	TransactionID string `json:"transactionId"`
	Timestamp     string `json:"blockTimestamp"`
	Hash          string `json:"blockHash"`
	PreviousHash  string `json:"previousBlockHash"`
	Info          struct {
		Statements []struct{ Statement string }                   `json:"statements"`
		Documents  map[string]struct{ TableName, TableID string } `json:"documents"` // by document id
	} `json:"transactionInfo"`
	Revisions []revision `json:"revisions"`

	place string // the file and line
}

// A revision is a version of a QLDB document. A system revision has only a hash, a delete has no
// data, and a redacted revision has a hash in place of its data.
type revision struct {
	Hash     string          `json:"hash"`
	Data     json.RawMessage `json:"data"`
	DataHash json.RawMessage `json:"dataHash"`
	Metadata *struct {
		ID      string `json:"id"`
		Version *int64 `json:"version"`
		TxTime  string `json:"txTime"`
	} `json:"metadata"`
}

// qldbExport reads the JSON Lines files of QLDB journal exports. Its revisions are the blocks'
// sequence numbers.
type qldbExport struct {
	names []string
	files []dataFile

	allowsIncomplete bool
}

// NewQLDBExport returns the source for the named files and directories, which must together hold
// consecutive blocks of one journal. They must start at its beginning, unless allowIncomplete is set.
func NewQLDBExport(names []string, allowIncomplete bool) Source {
	return &qldbExport{names: names, allowsIncomplete: allowIncomplete}
}

func (q *qldbExport) keyPrefix() string { return "" }

func (q *qldbExport) inspect(ctx context.Context) (x extent, err error) {
	var skipped []string
	if q.files, skipped, err = findDataFiles(q.names); err != nil {
		return x, err
	}
	j := newJournal()
	if err := j.replay(ctx, q.files, func(*transaction) error { return nil }); err != nil {
		return x, err
	}
	first := q.files[0].first
	x.name, x.last = "QLDB strand "+j.last.Address.StrandID, *j.last.Address.SequenceNo
	if first > 1 { // block 0 has no documents, and exports may omit it
		x.name += fmt.Sprintf(" from block %d", first)
		missing := fmt.Sprintf("the export starts at block %d: earlier revisions are missing, "+
			"and so are the documents that have not changed since", first)
		if !q.allowsIncomplete {
			// The final comparison is with the export, so it would not notice them.
			return x, fmt.Errorf("%s; pass the earlier exports too, or accept that with --allow-incomplete", missing)
		}
		x.notes = append(x.notes, missing)
	}
	if len(skipped) > 0 {
		x.notes = append(x.notes, fmt.Sprintf("files that are not part of the export were skipped (%d), such as %s", len(skipped), skipped[0]))
	}
	if j.unknownDeletes > 0 {
		x.notes = append(x.notes, fmt.Sprintf("deletes of documents that have no earlier revision in the export are left out (%d)", j.unknownDeletes))
	}
	if j.redacted > 0 {
		x.notes = append(x.notes, fmt.Sprintf("redacted revisions have only their dataHash as a value (%d)", j.redacted))
	}
	if len(j.dropped) > 0 {
		x.notes = append(x.notes, "dropping a table deletes no documents in QLDB, so those of these tables remain live: "+
			strings.Join(slices.Sorted(maps.Keys(j.dropped)), ", "))
	}
	return x, nil
}

func (q *qldbExport) transactions(ctx context.Context, x extent, from int64) iter.Seq2[*transaction, error] {
	return sequence(func(emit func(*transaction) error) error {
		return newJournal().replay(ctx, q.files, func(t *transaction) error {
			if t.revision < from || t.revision > x.last {
				return nil
			}
			return emit(t)
		})
	})
}

func (q *qldbExport) state(ctx context.Context, _ int64) (s sourceState, _ error) {
	j := newJournal()
	err := j.replay(ctx, q.files, func(*transaction) error { return nil })
	for _, d := range j.live {
		s.add(d)
	}
	return s, err
}

// A journal is the state of one pass over an export.
type journal struct {
	last    *block
	live    map[string]digest // the hash of each live document, by key
	tables  map[string]string // the latest id of each table name
	dropped map[string]bool   // table names

	redacted, unknownDeletes int
}

func newJournal() *journal {
	return &journal{live: map[string]digest{}, tables: map[string]string{}, dropped: map[string]bool{}}
}

// replay calls visit for each block that changes a document.
func (j *journal) replay(ctx context.Context, files []dataFile, visit func(*transaction) error) error {
	for _, f := range files {
		for b, err := range readBlocks(f.path) {
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if err := j.link(b); err != nil {
				return err
			}
			t, err := j.apply(b, visit)
			if err != nil {
				return fmt.Errorf("%s: %w", b.place, err)
			}
			if len(t.changes) > 0 {
				if err := visit(t); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// link makes b the last block. It fails unless b follows the previous one.
func (j *journal) link(b *block) error {
	previous := j.last
	j.last = b
	if previous == nil {
		return nil
	}
	problem := ""
	switch got, want := *b.Address.SequenceNo, *previous.Address.SequenceNo+1; {
	case b.Address.StrandID != previous.Address.StrandID:
		problem = "they are from different ledgers; import each with its own --prefix"
	case got > want:
		problem = fmt.Sprintf("blocks %d to %d are missing; add the files that have them", want, got-1)
	case got < want:
		problem = fmt.Sprintf("block %d is repeated or out of order; name only exports that do not overlap", got)
	case b.PreviousHash != previous.Hash && b.PreviousHash != "" && previous.Hash != "":
		problem = fmt.Sprintf("the previousBlockHash of block %d is not the hash of block %d; download the export again", got, got-1)
	default:
		return nil
	}
	return fmt.Errorf("%s does not continue %s: %s", b.place, previous.place, problem)
}

// apply returns the transaction of a block, and updates the live documents. If the transaction is
// split, apply emits all parts but the last.
func (j *journal) apply(b *block, emit func(*transaction) error) (*transaction, error) {
	for _, s := range b.Info.Statements {
		if m := dropStatement().FindStringSubmatch(s.Statement); m != nil {
			j.dropped[m[1]] = true
		}
	}
	t := &transaction{revision: *b.Address.SequenceNo, origin: origin{ID: b.TransactionID, BlockTime: b.Timestamp, BlockHash: b.Hash}}
	for _, r := range b.Revisions {
		if r.Metadata == nil && r.Data == nil && r.DataHash == nil {
			continue
		}
		c, err := j.convert(b, r)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(t.changes, func(other change) bool { return other.key == c.key }) {
			return nil, fmt.Errorf("the block has two revisions of the document %q", c.key)
		}
		if _, isLive := j.live[c.key]; c.isDelete && !isLive {
			j.unknownDeletes++
			continue
		}
		j.live[c.key] = hashChange(c.key, c.value, false)
		if c.isDelete {
			delete(j.live, c.key)
		}
		t.Time = cmp.Or(t.Time, r.Metadata.TxTime, b.Timestamp)
		if err := t.add(c, emit); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// convert returns the change for a revision of a user's document.
func (j *journal) convert(b *block, r revision) (c change, _ error) {
	if r.Metadata == nil || r.Metadata.ID == "" {
		return c, errors.New("a revision has no metadata.id")
	}
	table := b.Info.Documents[r.Metadata.ID]
	if table.TableName == "" {
		return c, fmt.Errorf("transactionInfo.documents does not name the table of the document %q", r.Metadata.ID)
	}
	if id, ok := j.tables[table.TableName]; ok && id != table.TableID {
		j.dropped[table.TableName] = true
	}
	j.tables[table.TableName] = table.TableID
	c.key, c.details = table.TableName+"/"+r.Metadata.ID, details{Version: r.Metadata.Version, TableID: table.TableID, Hash: r.Hash}
	switch {
	case isPresent(r.Data):
		c.value, c.contentType = r.Data, jsonType
	case isPresent(r.DataHash):
		c.value, c.contentType, c.Redacted = fmt.Appendf(nil, `{"dataHash":%s}`, r.DataHash), redactedType, true
		j.redacted++
	default:
		c.isDelete = true
	}
	return c, nil
}

func isPresent(field json.RawMessage) bool { return field != nil && string(field) != "null" }
