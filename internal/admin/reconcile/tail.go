package reconcile

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// A window ends with the entry that reaches either limit.
const (
	windowEntries = 256
	windowBytes   = 4 << 20
)

// Tail is a verified tail paired with the surviving ledger. It is not safe for concurrent use.
type Tail struct {
	*recovery.TailHeader
	// Common is the length of the common prefix of the two histories.
	Common uint64

	client   *client.Client
	names    keyspace
	reserved string // reserved prefix of the surviving ledger
	file     *os.File
}

// Open copies a tail to a temporary file and verifies it. reserved is the ledger's reserved prefix.
// The caller must close the result.
func Open(ctx context.Context, c *client.Client, found recovery.FoundTail, reserved string) (*Tail, error) {
	r, err := found.Source(ctx, found.From)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	t := &Tail{client: c, names: keyspaceOf(found.ClusterID), reserved: reserved}
	if t.file, err = os.CreateTemp("", "scribe-tail-"); err != nil {
		return nil, err
	}
	_ = os.Remove(t.file.Name()) // where supported, unlinking now means that no exit leaves values on disk
	if t.TailHeader, err = recovery.CheckTail(io.TeeReader(r, t.file)); err == nil && (t.FromRoot != found.FromRoot || t.Root != found.Root) {
		err = errors.New("the tail has changed while it was read; repeat the command")
	}
	if err == nil {
		err = t.findCommon(ctx)
	}
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close removes the temporary file.
func (t *Tail) Close() {
	_ = t.file.Close()
	_ = os.Remove(t.file.Name())
}

func (t *Tail) newReader() (*recovery.TailReader, error) {
	return recovery.NewTailReader(io.NewSectionReader(t.file, 0, math.MaxInt64))
}

func (t *Tail) findCommon(ctx context.Context) error {
	t.Common = t.From
	r, err := t.newReader()
	if err != nil || t.From == t.Size {
		return err
	}
	for ours, err := range t.client.Entries(ctx, client.EntriesOptions{From: t.From, Limit: t.Size - t.From, KeysOnly: true}) {
		if err != nil {
			return err
		}
		theirs, err := r.Next()
		if err != nil || theirs.LeafHash() != ours.LeafHash {
			return err
		}
		t.Common++
	}
	return nil
}

// forEachWindow visits the entries after the common prefix in windows, skipping segment entries.
func (t *Tail) forEachWindow(visit func([]*Row) error) error {
	r, err := t.newReader()
	if err != nil {
		return err
	}
	var rows []*Row
	for size := 0; ; {
		e, err := r.Next()
		switch {
		case errors.Is(err, io.EOF) && len(rows) == 0:
			return nil
		case errors.Is(err, io.EOF):
			return visit(rows)
		case err != nil:
			return err
		case e.Seq < t.Common || e.Op == tlog.OpSegment:
			continue
		}
		rows = append(rows, &Row{Origin: originOf(t.TailHeader, e), Value: e.Value, State: t.initialState(e)})
		if size += len(e.Value); size >= windowBytes || len(rows) == windowEntries {
			if err := visit(rows); err != nil {
				return err
			}
			rows, size = nil, 0
		}
	}
}

// initialState returns the state of a tail entry before any lookup. The ledger's own entries have
// their own states. Client entries start as Missing.
func (t *Tail) initialState(e *recovery.TailEntry) State {
	below := func(prefix string) bool { return prefix != "" && strings.HasPrefix(string(e.Key), prefix) }
	switch {
	case below(t.Reserved) && access.IsKeyEntry(t.Reserved, e.Key), t.changesSigners(e):
		return KeyChange
	case below(t.Reserved), below(t.reserved):
		return Reserved
	}
	return Missing
}

// changesSigners reports whether e is a signing key change, including one from before the ledger
// was protected.
func (t *Tail) changesSigners(e *recovery.TailEntry) bool {
	return bytes.Equal(e.Key, command.SignersKey(t.Reserved)) || e.Principal == "" && bytes.Equal(e.Key, command.SignersKey(""))
}
