package client

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// FetchBundle reads a C2SP tlog-tiles entry bundle: the records of width entries (1 to 256),
// starting at seq 256*index. Records contain only the hash of their value, so the auditor role may
// read them. FetchBundle does not verify them against the ledger tree.
func (c *Client) FetchBundle(ctx context.Context, index uint64, width int) ([]tlog.Record, error) {
	return c.records.fetchBundle(ctx, index, width)
}

func (rr *recordReader) fetchBundle(ctx context.Context, index uint64, width int) ([]tlog.Record, error) {
	target := "/" + merkle.Tile{Level: merkle.EntryBundle, Index: index, Width: width}.Path()
	a, err := rr.d.do(ctx, &call{method: http.MethodGet, target: target, limit: merkle.TileWidth * (2 + tlog.MaxRecordBytes)})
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
