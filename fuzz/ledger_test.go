package fuzz

import (
	"path"
	"sync"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	ledgerDir = "data"
	clusterID = "0123456789abcdef0123456789abcdef"
)

// A wholeLedger is a ledger with three segments.
type wholeLedger struct {
	entries  []sstable.Entry // by seq
	state    *manifest.State
	segments map[string][]byte // by id
	root     [32]byte
}

var validLedger = sync.OnceValue(func() *wholeLedger {
	w := &wholeLedger{entries: entries(3, 0, 45, 60), segments: map[string][]byte{}}
	state, err := &manifest.State{ClusterID: clusterID}, error(nil)
	var frontier tlog.Frontier
	var recorded []manifest.Recorded // lags behind the segments
	for i, first := 0, 0; i < 3; i++ {
		part := w.entries[first:][:15]
		file, info, berr := build(part, sstable.WriterOptions{BlockBytes: 300, Compression: segfile.NoCompression})
		if berr != nil {
			panic(berr)
		}
		for _, e := range part {
			frontier.Append(e.Leaf)
		}
		w.segments[info.ID] = file
		state, err = state.WithSegment(manifest.Segment{FirstSeq: info.FirstSeq, LastSeq: info.LastSeq, Entries: info.Entries,
			Bytes: info.Bytes, Root: info.Root, MinKey: info.MinKey, MaxKey: info.MaxKey, FirstTime: info.FirstTime, LastTime: info.LastTime},
			manifest.SealPoint{AppliedIndex: uint64(10 * (i + 1)), AppliedTerm: 1, LastTime: info.LastTime, Frontier: frontier.Marshal(),
				Recorded: recorded[:max(0, i-1)], Members: []byte("members")})
		if err != nil {
			panic(err)
		}
		recorded = append(recorded, manifest.Recorded{FirstSeq: info.FirstSeq, LastSeq: info.LastSeq, Root: info.Root})
		first += len(part)
	}
	if w.state, err = state.WithSetting("name", "value"); err != nil {
		panic(err)
	}
	w.root = frontier.Root()
	return w
})

// open opens the ledger as a starting node does, with the given manifest.
func (w *wholeLedger) open(encoded []byte) (*ledger.Ledger, error) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll(path.Join(ledgerDir, "segments")); err != nil {
		return nil, err
	}
	for id, file := range w.segments {
		if err := vfs.WriteFileAtomic(fs, path.Join(ledgerDir, "segments"), id+".seg", file); err != nil {
			return nil, err
		}
	}
	if err := vfs.WriteFileAtomic(fs, ledgerDir, "MANIFEST", encoded); err != nil {
		return nil, err
	}
	return ledger.Open(ledger.Options{FS: fs, Dir: ledgerDir, ClusterID: clusterID, Manual: true, BlockCacheBytes: -1})
}
