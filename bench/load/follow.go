package main

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A follower reads like a mirror of the ledger: the checkpoint once per second, and all new tiles
// and entry bundles.
type follower struct {
	at                 *server
	size               uint64 // size of the last checkpoint read
	checkpoints, tiles int    // totals
}

// follow starts a follower at the current checkpoint. stop ends it and prints its totals.
func (s *server) follow() (stop func() error) {
	f := &follower{at: s}
	quit, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- f.run(quit) }()
	return func() error {
		close(quit)
		err := <-done
		fmt.Printf("  a reader followed %d checkpoints with %d tiles and bundles\n", f.checkpoints, f.tiles)
		return err
	}
}

func (f *follower) run(quit <-chan struct{}) (err error) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for f.size, err = f.signedSize(); err == nil; {
		select {
		case <-quit:
			return nil
		case <-tick.C:
			err = f.step()
		}
	}
	return err
}

func (f *follower) signedSize() (uint64, error) {
	note, err := f.get("/checkpoint")
	if err != nil {
		return 0, err
	}
	c, _, err := tlog.ParseCheckpoint(string(note))
	return c.Size, err
}

func (f *follower) step() error {
	size, err := f.signedSize()
	if err != nil || size == f.size {
		return err
	}
	for level := merkle.EntryBundle; ; level++ {
		shift := max(level, 0) * merkle.TileHeight
		had, has := f.size>>shift, size>>shift
		if had == has {
			break
		}
		for index := had / merkle.TileWidth; index*merkle.TileWidth < has; index++ {
			t := merkle.Tile{Level: level, Index: index, Width: merkle.TileWidthAt(level, index, size)}
			if _, err := f.get("/" + t.Path()); err != nil {
				return err
			}
			f.tiles++
		}
	}
	f.size = size
	f.checkpoints++
	return nil
}

func (f *follower) get(path string) ([]byte, error) {
	resp, err := http.Get(f.at.url + path)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s%s: %s", f.at.url, path, resp.Status)
	}
	return io.ReadAll(resp.Body)
}
