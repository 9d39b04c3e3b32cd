package sign

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// MaxTimeBytes is the maximum size of a signed time note.
const MaxTimeBytes = 8 << 10

// timeFormat is the text of a signed time. Its second line is not a number, so it cannot be
// mistaken for a checkpoint.
const timeFormat = "scribe signed time v1\norigin %s\nsize %d\nroot %s\ntime %d\n"

// A Time asserts that Checkpoint includes every put and delete acknowledged before At.
type Time struct {
	Checkpoint tlog.Checkpoint
	At         time.Time // according to the leader's clock, in whole microseconds
}

func (t Time) noteText() string {
	c := &t.Checkpoint
	return fmt.Sprintf(timeFormat, c.Origin, c.Size, base64.StdEncoding.EncodeToString(c.Root[:]), t.At.UnixMicro())
}

// Sign returns the statement as a C2SP signed note.
func (t Time) Sign(keys ...*Key) (string, error) { return signText(t.noteText(), keys...) }

// OpenTime parses a signed time and checks its signatures as Open does. It may return
// tlog.ErrMalformed, ErrUnsigned or ErrKey.
func OpenTime(note string, verifiers ...string) (Time, error) {
	return (*KeyCache)(nil).OpenTime(note, verifiers...)
}

// OpenTime is like the function [OpenTime].
func (kc *KeyCache) OpenTime(note string, verifiers ...string) (Time, error) {
	t, ok := parseTime(note)
	if !ok {
		return Time{}, fmt.Errorf("%w: not a signed time", tlog.ErrMalformed)
	}
	if err := kc.checkSignatures(note, t.Checkpoint.Origin, verifiers); err != nil {
		return Time{}, err
	}
	return t, nil
}

// parseTime accepts only the exact text that Sign produces.
func parseTime(note string) (t Time, ok bool) {
	if len(note) > MaxTimeBytes {
		return t, false
	}
	var root string
	var micros int64
	if _, err := fmt.Sscanf(note, timeFormat, &t.Checkpoint.Origin, &t.Checkpoint.Size, &root, &micros); err != nil {
		return t, false
	}
	hash, err := base64.StdEncoding.DecodeString(root)
	copy(t.Checkpoint.Root[:], hash)
	t.At = time.UnixMicro(micros).UTC()
	return t, err == nil && note[:strings.LastIndex(note, "\n\n")+1] == t.noteText()
}
