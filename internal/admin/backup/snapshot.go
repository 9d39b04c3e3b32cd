package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Snapshot is a consistent view of a ledger for a node to send. It pins its segment files until
// Close, even if they are compacted.
type Snapshot struct {
	ledger     *ledger.Ledger
	held       *ledger.Held
	state      *manifest.State
	checkpoint string
	keys       *subject.Keys // nil if the node has no key store
	info       sourceInfo
}

// sourceInfo is the content of a snapshot's first file.
type sourceInfo struct {
	archive.Identity
	Cluster string `json:"cluster,omitempty"`
	// Archive and KeyStore are the names of the node's stores.
	Archive  string `json:"archive,omitempty"`
	KeyStore string `json:"key_store,omitempty"`
	// The next three fields are as in node.Stores.
	NotOwner  string    `json:"not_owner,omitempty"`
	IsReader  bool      `json:"may_be_copy,omitempty"`
	KeptUntil time.Time `json:"kept_until,omitzero"`
	// Replaced lists the clusters that Cluster has succeeded by failovers.
	Replaced []string `json:"replaced,omitempty"`
	HasKeys  bool     `json:"has_keys,omitempty"` // the snapshot has the subject keys
}

// Open seals pending client writes and returns a snapshot of everything the node had applied. It
// creates no segment if there have been no writes since the last seal.
func Open(ctx context.Context, n *node.Node) (*Snapshot, error) {
	stores := n.DescribeStores(ctx)
	held, err := n.HoldForBackup(ctx)
	if err != nil {
		return nil, err
	}
	s := &Snapshot{ledger: n.Ledger(), held: held, state: held.State(), keys: n.Subjects()}
	s.info = sourceInfo{Identity: archive.Identity{LedgerID: s.state.ClusterID, Origin: s.ledger.Origin()}, Cluster: n.ClusterID(),
		Archive: absoluteName(stores.Archive), KeyStore: absoluteName(stores.KeyStore), NotOwner: stores.NotOwner,
		IsReader: stores.IsReader, KeptUntil: stores.KeptUntil, Replaced: n.ReplacedClusters()}
	if err := s.preparePublication(ctx, n); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// preparePublication adds the checkpoint, and the settings that only a published state has.
func (s *Snapshot) preparePublication(ctx context.Context, n *node.Node) (err error) {
	if s.state.TreeSize > 0 {
		s.checkpoint, err = n.ArchiveCheckpoint(ctx, s.state.TreeSize)
		if err != nil {
			return err
		}
	}
	s.state, err = tier.WithKeyChanges(s.ledger, s.state)
	if err != nil {
		return err
	}
	s.state, err = tier.WithLevel(s.state)
	return err
}

// Close releases the segment files.
func (s *Snapshot) Close() { s.held.Release() }

// SendFor writes the snapshot to w, without the data that the backup of r already has. It implements
// httpapi.Snapshot.
func (s *Snapshot) SendFor(ctx context.Context, w io.Writer, flush func() error, r client.BackupRequest) error {
	info, state, have := s.info, *s.state, slices.Sorted(slices.Values(r.Objects))
	info.HasKeys = r.SubjectKeys && keybackup.HasSubjects(s.state)
	id, err := json.Marshal(info)
	var parts [][]byte
	if err != nil {
		return err
	}
	if r.SplitWindow {
		state.Idempotency, parts, err = archive.SplitWindow(state.Idempotency)
		if err != nil {
			return err
		}
	}
	out := newSender(w)
	// A tar.Writer keeps its first error and writes nothing after it.
	err = cmp.Or(out.writeFile(identityFile, id), out.writeFile(checkpointFile, []byte(s.checkpoint)), out.writeFile(manifestFile, state.Encode()))
	if err != nil {
		return err
	}
	if err := s.sendHashes(out, nodesFile, 1, 0); err != nil {
		return err
	}
	if err := s.sendHashes(out, leavesFile, 0, min(r.Entries, s.state.TreeSize)/merkle.TileWidth); err != nil {
		return err
	}
	if info.HasKeys {
		if err := s.sendKeys(ctx, out, flush, r); err != nil {
			return err
		}
	}
	if err := sendWindow(out, parts, have); err != nil {
		return err
	}
	if err := s.sendSegments(ctx, out, have); err != nil {
		return err
	}
	return cmp.Or(out.Close(), flush())
}

// sendHashes sends the tiles of one level, starting at index from, as one file.
func (s *Snapshot) sendHashes(out *sender, name string, level int, from uint64) error {
	size := s.state.TreeSize
	hashes := size >> (level * merkle.TileHeight)
	if err := out.beginFile(name, (hashes-from*merkle.TileWidth)*merkle.HashSize); err != nil {
		return err
	}
	for i := from; i*merkle.TileWidth < hashes; i++ {
		tile, err := s.ledger.TileHashes(merkle.Tile{Level: level, Index: i, Width: merkle.TileWidthAt(level, i, size)})
		for k := 0; k < len(tile) && err == nil; k++ {
			_, err = out.Write(tile[k][:])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendSegments sends the segments whose names are not in have, which is sorted.
func (s *Snapshot) sendSegments(ctx context.Context, out *sender, have []string) error {
	var outage error // the other evicted segments would each wait for the store too
	for i := range s.state.Segments {
		g := &s.state.Segments[i]
		if _, ok := slices.BinarySearch(have, objectName(g)); ok {
			continue
		}
		var r io.ReadCloser
		size, err := uint64(0), outage
		if outage == nil || g.Tier != manifest.Cold {
			r, size, err = s.held.ReadSegment(ctx, i)
		}
		if errors.Is(err, objstore.ErrUnavailable) {
			outage = err
		}
		if err != nil {
			err = out.writeFile(errorFile, []byte(err.Error()))
		} else {
			err = errors.Join(out.copyFile(objectName(g), r, size), r.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func objectName(g *manifest.Segment) string {
	return objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
}

// sender writes the files of a snapshot.
type sender struct {
	*tar.Writer
}

func newSender(w io.Writer) *sender { return &sender{Writer: tar.NewWriter(w)} }

func (s *sender) beginFile(name string, size uint64) error {
	return s.WriteHeader(&tar.Header{Name: name, Size: int64(size), Mode: 0o600})
}

func (s *sender) writeFile(name string, data []byte) error {
	return s.copyFile(name, bytes.NewReader(data), uint64(len(data)))
}

func (s *sender) copyFile(name string, r io.Reader, size uint64) error {
	if err := s.beginFile(name, size); err != nil {
		return err
	}
	_, err := io.Copy(s, r)
	return err
}
