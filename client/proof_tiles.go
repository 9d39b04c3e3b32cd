package client

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxRun limits the records that are read from entry bundles and proven together.
const maxRun = 8 * merkle.TileWidth

// A recordReader reads records from entry bundles, and proves them with tiles.
type recordReader struct {
	history *history
	shared  *flightGroup
	age     ageLimit
	bundles provenBundles
}

// provenRecords returns the records of the entries [from, to), at most maxRun, under an accepted
// checkpoint. Bundles and tiles are not trusted: the records must hash to the checkpoint's root,
// and the tiles only supply the sibling hashes.
func (rr *recordReader) provenRecords(
	ctx context.Context, via sender, under tlog.Checkpoint, from, to uint64,
) ([]tlog.Record, error) {
	if from >= to {
		return nil, nil
	}
	records, leaves := make([]tlog.Record, 0, to-from), make([]merkle.Hash, 0, to-from)
	var bundle []tlog.Record
	for seq := from; seq < to; seq++ {
		if seq == from || seq%merkle.TileWidth == 0 {
			var err error
			t := tileAt(merkle.EntryBundle, seq/merkle.TileWidth, under.Size)
			if bundle, err = via.fetchBundle(ctx, t.Index, t.Width); err != nil {
				return nil, err
			}
		}
		r := bundle[seq%merkle.TileWidth]
		if r.Seq != seq {
			return nil, invalidProof("record", "got entry %d, want %d", r.Seq, seq)
		}
		records, leaves = append(records, r), append(leaves, r.LeafHash())
	}
	nodes := via.tileNodes(ctx, under.Size)
	first, err := merkle.InclusionProof(from, under.Size, nodes)
	if err != nil {
		return nil, err
	}
	last, err := merkle.InclusionProof(to-1, under.Size, nodes)
	if err != nil {
		return nil, err
	}
	if err := merkle.VerifyRun(leaves, from, under.Size, first, last, under.Root); err != nil {
		return nil, invalidProof("ledger", "%w", err)
	}
	rr.rememberTime(&records[len(records)-1])
	return records, nil
}

// rememberTime keeps the timestamp of a proven record for checks against Options.MaxAge.
func (rr *recordReader) rememberTime(r *tlog.Record) {
	rr.history.recordTime(r, rr.age.isRecent(r.Time))
}

// tileAt returns a tile of the tree with size leaves.
func tileAt(level int, index, size uint64) merkle.Tile {
	return merkle.Tile{Level: level, Index: index, Width: merkle.TileWidthAt(level, index, size)}
}

// tileNodes returns a function that reads unverified nodes of the tree with size leaves from the
// server's tiles. It fetches each tile once.
func (via sender) tileNodes(ctx context.Context, size uint64) merkle.NodeFunc {
	tiles := make(map[merkle.Tile][]merkle.Hash)
	return func(level uint, index uint64) (merkle.Hash, error) {
		width := uint64(1) << (level % merkle.TileHeight)
		t := tileAt(int(level/merkle.TileHeight), index*width/merkle.TileWidth, size)
		if tiles[t] == nil {
			a, err := via.do(ctx, &call{method: http.MethodGet, target: "/" + t.Path(), limit: maxProofBytes})
			if err != nil {
				return merkle.Hash{}, err
			}
			b := a.body
			if len(b) != t.Width*merkle.HashSize {
				return merkle.Hash{}, invalidProof("document", "%s has %d bytes, want %d hashes", t.Path(), len(b), t.Width)
			}
			for ; len(b) > 0; b = b[merkle.HashSize:] {
				tiles[t] = append(tiles[t], merkle.Hash(b))
			}
		}
		return merkle.RootOf(tiles[t][index*width%merkle.TileWidth:][:width]), nil
	}
}

// FetchBundle reads a C2SP tlog-tiles entry bundle: the records of width entries (1 to 256),
// starting at seq 256*index. Records contain only the hash of their value, so the auditor role may
// read them. FetchBundle does not verify them against the ledger tree.
func (c *Client) FetchBundle(ctx context.Context, index uint64, width int) ([]tlog.Record, error) {
	return c.direct().fetchBundle(ctx, index, width)
}

func (via sender) fetchBundle(ctx context.Context, index uint64, width int) ([]tlog.Record, error) {
	target := "/" + merkle.Tile{Level: merkle.EntryBundle, Index: index, Width: width}.Path()
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: target,
		limit:  merkle.TileWidth * (2 + tlog.MaxRecordBytes),
	})
	if err != nil {
		return nil, err
	}
	var records []tlog.Record
	rest := a.body
	for len(rest) >= 2 && len(records) < width {
		end := 2 + int(binary.BigEndian.Uint16(rest))
		if end > len(rest) {
			break
		}
		r, err := tlog.ParseRecord(rest[2:end])
		if err != nil {
			return nil, &ProtocolError{Path: target, Problem: err.Error()}
		}
		records, rest = append(records, r), rest[end:]
	}
	if len(records) != width || len(rest) > 0 {
		return nil, &ProtocolError{Path: target, Problem: fmt.Sprintf("not a bundle of %d records", width)}
	}
	return records, nil
}
