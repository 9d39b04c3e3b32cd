//go:build unix || windows

package trust

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// Load reads a state file. It returns the zero State if the file does not exist. An invalid file is
// an error, because ignoring it would mean trusting the server again.
func Load(name string) (State, error) {
	var b []byte
	err := retryShared(func() error {
		target, err := userfile.ResolveState(name)
		if err != nil {
			return err
		}
		b, err = vfs.ReadFile(vfs.NewOS(), target.Path, MaxBytes)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return State{}, nil
	}
	if err != nil {
		return State{}, err
	}
	s, err := Parse(b)
	if err != nil {
		return s, FileError(name, err, "trust the ledger's current state")
	}
	return s, nil
}

func readKeyFile(name string) ([]byte, error) {
	return vfs.ReadFile(vfs.NewOS(), name, MaxKeyFileBytes)
}

// ErrLaterVersion indicates a state that only a later version can read.
var ErrLaterVersion = errors.New("upgrade to check this")

// FileError explains an unusable state file. Unless it is only too new, the message has the effect of removing it.
func FileError(name string, err error, removal string) error {
	if errors.Is(err, ErrLaterVersion) {
		return fmt.Errorf("state file %s: %w", name, err)
	}
	return fmt.Errorf("state file %s: %w; restore it, or remove it to %s", name, err, removal)
}

// Store atomically and durably replaces a file with data. The caller must hold its lock.
func Store(name string, data []byte) error {
	return retryShared(func() error {
		target, err := userfile.ResolveState(name)
		if err != nil {
			return err
		}
		return target.ReplaceLocked(userfile.Bytes(data))
	})
}

// retryShared calls do, and on Windows repeats it for a short time if it fails. There, a rename
// fails while a reader has the file open, and opening the file fails during a rename.
func retryShared(do func() error) error {
	for tries := 1; ; tries++ {
		if err := do(); err == nil || runtime.GOOS != "windows" || errors.Is(err, fs.ErrNotExist) || tries == 50 {
			return err
		}
		time.Sleep(jitter())
	}
}

func jitter() time.Duration { return time.Duration(1+rand.IntN(20)) * time.Millisecond }

// Lock waits for exclusive write access to a file. The operating system releases the lock if the
// process dies. The lock file, name.lock, is beside the target of a link and is never removed.
func Lock(ctx context.Context, name string) (io.Closer, error) {
	var target userfile.Target
	err := retryShared(func() (err error) {
		target, err = userfile.ResolveState(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	for {
		lock, err := target.TryLock()
		if !errors.Is(err, vfs.ErrLocked) {
			return lock, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for another process that is using %s: %w", name, ctx.Err())
		case <-time.After(jitter()):
		}
	}
}
