package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A tileReader runs a driver while it reads like a mirror of the ledger: the checkpoint once per
// second, and all new tiles and entry bundles.
type tileReader struct {
	driver
	node               *localnode.Process
	log                io.Writer
	size               uint64 // of the last checkpoint read
	checkpoints, tiles int    // totals
}

func (r *tileReader) run(l load) (_ outcome, err error) {
	if r.size, err = r.signedSize(); err != nil {
		return outcome{}, err
	}
	stop := measure.Background(time.Second, r.step)
	out, err := r.driver.run(l)
	err = errors.Join(err, stop())
	fmt.Fprintf(r.log, "a reader followed %d checkpoints with %d tiles and bundles\n", r.checkpoints, r.tiles)
	return out, err
}

func (r *tileReader) signedSize() (uint64, error) {
	note, err := r.node.Get("/checkpoint")
	if err != nil {
		return 0, err
	}
	c, _, err := tlog.ParseCheckpoint(string(note))
	return c.Size, err
}

func (r *tileReader) step() error {
	size, err := r.signedSize()
	if err != nil || size == r.size {
		return err
	}
	for level := merkle.EntryBundle; ; level++ {
		shift := max(level, 0) * merkle.TileHeight
		had, has := r.size>>shift, size>>shift
		if had == has {
			break
		}
		for index := had / merkle.TileWidth; index*merkle.TileWidth < has; index++ {
			t := merkle.Tile{Level: level, Index: index, Width: merkle.TileWidthAt(level, index, size)}
			if _, err := r.node.Get("/" + t.Path()); err != nil {
				return err
			}
			r.tiles++
		}
	}
	r.size = size
	r.checkpoints++
	return nil
}
