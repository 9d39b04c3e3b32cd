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
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Tail is a verified tail paired with the surviving ledger. It is not safe for concurrent use.
type Tail struct {
	*recovery.TailHeader
	// Common is the length of the common prefix of the two histories.
	Common uint64
	// IgnoresUnknownReads treats the writes that would be Uncertain as if they had read nothing.
	IgnoresUnknownReads bool

	client     *client.Client
	names      keyspace
	keyspaces  []keyspace // names, and those of the other former clusters
	reserved   string     // reserved prefix of the surviving ledger
	file       *os.File
	companions companionCache
	sequence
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
	if err == nil {
		err = t.findKeyspaces(ctx)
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

// findKeyspaces lists the former clusters that have entries in the ledger. The tails of two
// failovers can share entries, so a companion under any of them counts.
func (t *Tail) findKeyspaces(ctx context.Context) error {
	t.keyspaces = []keyspace{t.names}
	for start := Prefix; ; {
		e, err := firstEntry(t.client.Range(ctx, client.RangeOptions{Start: start, End: string(access.After(Prefix)), Limit: 1, KeysOnly: true}))
		if e == nil {
			return err
		}
		cluster, _, ok := strings.Cut(strings.TrimPrefix(e.Key, Prefix), "/")
		start = e.Key + "\x00"
		if !ok {
			continue
		}
		start = string(access.After(string(keyspaceOf(cluster))))
		if keyspaceOf(cluster) != t.names {
			t.keyspaces = append(t.keyspaces, keyspaceOf(cluster))
		}
	}
}

// initialState returns the state of a tail entry before any lookup. The ledger's own entries have
// their own states. Client entries start as Missing.
func (t *Tail) initialState(e *recovery.TailEntry) State {
	below := func(prefix string) bool { return prefix != "" && strings.HasPrefix(string(e.Key), prefix) }
	switch {
	case below(t.Reserved) && access.IsKeyEntry(t.Reserved, e.Key), t.changesSigners(e):
		if tenant := access.ParseTenantRecord(string(e.Key), e.Value); tenant != nil && tenant.IsProgressOnly {
			return Expiry
		}
		return KeyChange
	case e.Principal == accounts.Principal:
		return RulesChange
	case below(t.Reserved), below(t.reserved), below(Prefix):
		return Reserved
	}
	return Missing
}

// changesSigners reports whether e is a signing key change, including one from before the ledger
// was protected.
func (t *Tail) changesSigners(e *recovery.TailEntry) bool {
	return bytes.Equal(e.Key, command.SignersKey(t.Reserved)) || (e.Principal == "" && bytes.Equal(e.Key, command.SignersKey("")))
}
