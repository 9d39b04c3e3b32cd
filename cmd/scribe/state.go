package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The state file holds the latest accepted checkpoint as a note (C2SP tlog-checkpoint), with the
// signatures that it was received with.

// readState returns the checkpoint in the state file, or the zero Checkpoint if there is no file
// yet. An invalid file is an error, because ignoring it would mean trusting the server again.
func readState(files vfs.FS, name string) (tlog.Checkpoint, error) {
	f, err := files.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return tlog.Checkpoint{}, nil
	}
	if err != nil {
		return tlog.Checkpoint{}, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return tlog.Checkpoint{}, err
	}
	note := make([]byte, min(max(size, 0), tlog.MaxCheckpointBytes+1))
	if _, err := f.ReadAt(note, 0); err != nil && len(note) > 0 {
		return tlog.Checkpoint{}, err
	}
	c, _, err := tlog.ParseCheckpoint(plainText(note, tlog.MaxCheckpointBytes))
	if err != nil {
		return tlog.Checkpoint{}, fmt.Errorf("state file %s: %w; restore it, or remove it to trust the ledger's current state",
			name, err)
	}
	return c, nil
}

// saveState writes the client's pinned checkpoint to the state file. known is the checkpoint that
// the file held when the client started. If another process has updated the file since, the client
// first checks that both checkpoints belong to the same history. The file therefore keeps the
// latest checkpoint, and a fork is detected.
func saveState(ctx context.Context, files vfs.FS, name string, c *client.Client, known tlog.Checkpoint) error {
	for c.Pin() != known {
		found, err := replaceState(ctx, files, name, c.PinNote(), known)
		if err != nil || found == known {
			return err
		}
		mine := c.PinNote()
		c.SetPin(found)
		if _, err := c.Accept(ctx, mine); err != nil {
			return fmt.Errorf("the checkpoint that another command wrote to %s: %w", name, err)
		}
		known = found
	}
	return nil
}

// replaceState writes note to the state file if the file still holds known. It returns the
// checkpoint that it found in the file.
func replaceState(ctx context.Context, files vfs.FS, name, note string,
	known tlog.Checkpoint) (found tlog.Checkpoint, err error) {
	lock, err := lockState(ctx, files, name)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if found, err = readState(files, name); err != nil || found != known {
		return found, err
	}
	return found, writeFile(files, name, []byte(note))
}

// lockState waits for exclusive access to a state file. The lock file is never removed.
func lockState(ctx context.Context, files vfs.FS, name string) (io.Closer, error) {
	for {
		lock, err := files.Lock(name + ".lock")
		if !errors.Is(err, vfs.ErrLocked) {
			return lock, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for another command that is using %s: %w", name, ctx.Err())
		case <-time.After(time.Duration(1+rand.IntN(20)) * time.Millisecond):
		}
	}
}

// writeFile atomically replaces a file with one that only its owner can read.
func writeFile(files vfs.FS, name string, data []byte) error {
	temporary := name + ".tmp"
	if err := files.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := files.Create(temporary)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := files.Rename(temporary, name); err != nil {
		return err
	}
	return files.SyncDir(filepath.Dir(name))
}
