package sign

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// MaxTimeBytes bounds the note of a signed time.
const MaxTimeBytes = 8 << 10

// timeFormat is the text of a signed time. Its second line is no number, so nobody takes it for a checkpoint.
const timeFormat = "scribe signed time v1\norigin %s\nsize %d\nroot %s\ntime %d\n"

// Time states that every put and delete that was acknowledged before At is among the entries of Checkpoint.
type Time struct {
	Checkpoint tlog.Checkpoint
	At         time.Time // by the leader's clock, in whole microseconds
}

func (t Time) text() string {
	c := &t.Checkpoint
	return fmt.Sprintf(timeFormat, c.Origin, c.Size, base64.StdEncoding.EncodeToString(c.Root[:]), t.At.UnixMicro())
}

// Sign returns the statement as a C2SP signed note.
func (t Time) Sign(keys ...*Key) (string, error) { return signText(t.text(), keys...) }

// OpenTime reads a signed time, and checks its signatures as Open does. Errors: tlog.ErrMalformed, ErrUnsigned, ErrKey.
func OpenTime(note string, verifiers ...string) (Time, error) {
	t, ok := parseTime(note)
	if !ok {
		return Time{}, fmt.Errorf("%w: it is no signed time", tlog.ErrMalformed)
	}
	if err := checkSignatures(note, t.Checkpoint.Origin, verifiers); err != nil {
		return Time{}, err
	}
	return t, nil
}

// parseTime accepts only the text that Sign writes.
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
	return t, err == nil && note[:strings.LastIndex(note, "\n\n")+1] == t.text()
}
