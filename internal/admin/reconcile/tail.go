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

// A window ends with the entry that reaches one of these.
const (
	windowEntries = 256
	windowBytes   = 4 << 20
)

// Tail is a tail that was checked, beside the ledger that has gone on. It is for one goroutine.
type Tail struct {
	*recovery.TailHeader
	// Common is how many entries both histories have in common.
	Common uint64

	client   *client.Client
	names    names
	reserved string // of the ledger that has gone on
	file     *os.File
}

// Open copies a tail into a temporary file. reserved is the ledger's reserved prefix. The caller closes what it returns.
func Open(ctx context.Context, c *client.Client, found recovery.FoundTail, reserved string) (*Tail, error) {
	r, err := found.Source(ctx, found.From)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	t := &Tail{client: c, names: namesOf(found.ClusterID), reserved: reserved}
	if t.file, err = os.CreateTemp("", "scribe-tail-"); err != nil {
		return nil, err
	}
	_ = os.Remove(t.file.Name()) // where an open file can be removed, no end of the process leaves values behind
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

// Close removes the copy.
func (t *Tail) Close() {
	_ = t.file.Close()
	_ = os.Remove(t.file.Name())
}

func (t *Tail) read() (*recovery.TailReader, error) {
	return recovery.NewTailReader(io.NewSectionReader(t.file, 0, math.MaxInt64))
}

func (t *Tail) findCommon(ctx context.Context) error {
	t.Common = t.From
	r, err := t.read()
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

// windows shows all entries behind the common ones but the records of segments, some at a time.
func (t *Tail) windows(visit func([]*Row) error) error {
	r, err := t.read()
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
		rows = append(rows, &Row{Origin: originOf(t.TailHeader, e), Value: e.Value, State: t.kind(e)})
		if size += len(e.Value); size >= windowBytes || len(rows) == windowEntries {
			if err := visit(rows); err != nil {
				return err
			}
			rows, size = nil, 0
		}
	}
}

// kind tells the ledger's own entries from those of clients, which count as Missing until they are looked up.
func (t *Tail) kind(e *recovery.TailEntry) State {
	below := func(prefix string) bool { return prefix != "" && strings.HasPrefix(string(e.Key), prefix) }
	switch {
	case below(t.Reserved) && access.Concerns(t.Reserved, e.Key), t.changesSigners(e):
		return KeyChange
	case below(t.Reserved), below(t.reserved):
		return Reserved
	}
	return Missing
}

// changesSigners also knows the entry from the time when the ledger was open.
func (t *Tail) changesSigners(e *recovery.TailEntry) bool {
	return bytes.Equal(e.Key, command.SignersKey(t.Reserved)) || e.Principal == "" && bytes.Equal(e.Key, command.SignersKey(""))
}
