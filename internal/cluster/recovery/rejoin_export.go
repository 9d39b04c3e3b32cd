package recovery

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

const tailSuffix = ".tail"

// history is a member's ledger with its whole log applied.
type history struct {
	*Survivor
	ledger *ledger.Ledger
	fs     vfs.FS
	dir    string
}

func (h history) buildHeader(from uint64) (*TailHeader, error) {
	l, id := h.ledger, &h.Identity
	from = min(from, h.Entries)
	root, err := l.RootAt(from)
	if err != nil {
		return nil, err
	}
	out := &TailHeader{LedgerID: id.LedgerID(), ClusterID: id.ClusterID, NodeID: id.NodeID, Origin: l.Origin(), Reserved: l.Access().Prefix(),
		LastTerm: h.LastTerm, LastIndex: h.Last, Members: raft.AppendMembership(nil, h.Members),
		From: from, FromRoot: root.String(), Size: h.Entries, Root: h.Root.String(), Committed: h.Committed}
	if id.Fenced != nil && !id.Fenced.IsRecovery { // fencing marked the whole log committed, so rely on the signed checkpoint
		out.Committed = 0
	}
	if s := l.Signing(); s != nil {
		out.Origin, out.Committed = s.Origin, max(out.Committed, s.Newest.Size)
	}
	if from == h.Entries {
		return out, nil
	}
	if h.Members.Level >= command.LevelClaims {
		out.Keyed = NewKeyedSection(l.Idempotency().Since(from))
	}
	if h.Members.Level >= command.LevelExtended {
		out.Reads, _ = h.collectReads(from) // an unreadable log must not withhold the entries
	}
	// The proof of a tree's last leaf is the frontier before that leaf, in reverse order.
	proof, err := l.Inclusion(from, from+1)
	out.Frontier = binary.BigEndian.AppendUint64(nil, from)
	for _, node := range slices.Backward(proof) {
		out.Frontier = append(out.Frontier, node[:]...)
	}
	return out, err
}

func (h history) writeTail(ctx context.Context, to io.Writer, header *TailHeader) error {
	if err := WriteTailHeader(to, header); err != nil {
		return err
	}
	it, err := h.ledger.Entries(ledger.EntriesOptions{From: header.From})
	if err != nil {
		return err
	}
	defer it.Close()
	w := bufio.NewWriterSize(to, 64<<10)
	for ctx.Err() == nil && it.Next() {
		e := TailEntry{Record: it.Entry().Record, Value: it.Entry().Value}
		e.ValueHash = sha256.Sum256(e.Value)
		if err := WriteTailEntry(w, &e); err != nil {
			return err
		}
	}
	return errors.Join(ctx.Err(), it.Err(), w.Flush())
}

// openTail implements TailSource. It starts a goroutine that writes the tail until the returned
// reader is closed.
func (h history) openTail(ctx context.Context, from uint64) (io.ReadCloser, error) {
	header, err := h.buildHeader(from)
	if err != nil {
		return nil, err
	}
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.CloseWithError(h.writeTail(ctx, w, header))
	}()
	return readCloser{r, func() error {
		err := r.Close()
		<-done
		return err
	}}, nil
}

// readCloser pairs a reader with a close function.
type readCloser struct {
	io.Reader
	close func() error
}

func (c readCloser) Close() error { return c.close() }

func savedName(dir, cluster string) string {
	return path.Join(dir, identity.TailDir, cluster+tailSuffix)
}

func openFile(fsys vfs.FS, name string) (io.ReadCloser, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	return readCloser{io.NewSectionReader(f, 0, math.MaxInt64), f.Close}, nil
}

// SaveTail writes a tail to a file. The file appears under name only after it is durable and
// verified.
func SaveTail(fsys vfs.FS, name string, from io.Reader) (h *TailHeader, err error) {
	tmp := name + ".tmp"
	if err := fsys.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := fsys.Create(tmp)
	if err != nil {
		return nil, err
	}
	size, err := io.Copy(&vfs.Appender{File: f}, from)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		h, err = CheckTail(io.NewSectionReader(f, 0, size))
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = fsys.Rename(tmp, name)
	}
	if err != nil {
		return nil, errors.Join(err, fsys.Remove(tmp))
	}
	return h, fsys.SyncDir(path.Dir(name))
}
