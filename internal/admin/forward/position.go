package forward

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	positionVersion  = 1
	maxPositionBytes = 8 << 20 // far above the prefixes of one access key
)

// A selection determines which lines are forwarded, and what they contain. A position is valid only
// for the selection with which it was reached: another one would lack its earlier lines.
type selection struct {
	// Prefixes are those of the selected keys, with Go's escapes, because JSON cannot hold every byte.
	Prefixes      []string `json:"prefixes"`
	SubjectValues bool     `json:"subject_values"`
}

// newSelection returns the selection of the keys under prefix that an access key can read. That
// access key is limited to the prefixes in scope, if there are any.
func newSelection(prefix string, scope []string, subjectValues bool) selection {
	if len(scope) == 0 {
		scope = []string{""}
	}

	var prefixes []string
	for _, allowed := range scope {
		switch {
		case strings.HasPrefix(prefix, allowed):
			prefixes = append(prefixes, escape(prefix))
		case strings.HasPrefix(allowed, prefix):
			prefixes = append(prefixes, escape(allowed))
		}
	}

	slices.Sort(prefixes)
	return selection{Prefixes: slices.Compact(prefixes), SubjectValues: subjectValues}
}

func escape(prefix string) string {
	quoted := strconv.QuoteToASCII(prefix)
	return quoted[1 : len(quoted)-1]
}

func (s selection) equals(other selection) bool {
	return slices.Equal(s.Prefixes, other.Prefixes) && s.SubjectValues == other.SubjectValues
}

func (s selection) String() string {
	keys := `the keys under "` + strings.Join(s.Prefixes, `", "`) + `"`
	if slices.Equal(s.Prefixes, []string{""}) {
		keys = "all keys"
	}

	if s.SubjectValues {
		return keys + " with --subject-values"
	}
	return keys + " without --subject-values"
}

// A savedPosition is the content of a position file.
type savedPosition struct {
	Version  int    `json:"version"`
	Position string `json:"position"` // of the last line that the receiver has accepted
	Ledger   string `json:"ledger"`   // the ledger's first origin
	selection
}

func (s savedPosition) writeTo(w io.Writer) error { return json.NewEncoder(w).Encode(s) }

// A positionFile is a position file whose lock this process holds.
type positionFile struct {
	name   string
	target userfile.Target
	lock   io.Closer
}

// lockPositionFile takes the lock of the named file, which need not exist. Two forwarders with one
// file would interleave their lines, and could move the position backwards.
func lockPositionFile(name string) (*positionFile, error) {
	target, err := userfile.ResolveState(name)
	if err != nil {
		return nil, fmt.Errorf("position file: %w", err)
	}

	lock, err := target.TryLock()
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("another process is using the position file %s; give each forwarder a file of its own", name)
	}
	if err != nil {
		return nil, fmt.Errorf("locking the position file %s: %w; %s", name, err, unsavedAdvice)
	}

	return &positionFile{name: name, target: target, lock: lock}, nil
}

// load returns the file's content, or nil if there is no file.
func (f *positionFile) load() (*savedPosition, error) {
	file, err := os.Open(f.target.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the position file: %w", err)
	}
	defer file.Close()

	content, err := io.ReadAll(io.LimitReader(file, maxPositionBytes))
	if err != nil {
		return nil, fmt.Errorf("reading the position file: %w", err)
	}

	saved, err := parsePosition(content)
	if errors.Is(err, client.ErrClientTooOld) {
		return nil, fmt.Errorf("%w for the position file %s; upgrade scribe", err, f.name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a valid position file: %w; %s", f.name, err, restartAdvice)
	}
	return saved, nil
}

// restartAdvice is the remedy for a position that cannot be used.
const restartAdvice = "to continue, give a new --position file, and --after with the id of a line that the receiver has"

func parsePosition(content []byte) (*savedPosition, error) {
	if len(bytes.TrimSpace(content)) == 0 {
		return nil, errors.New("it is empty")
	}

	var saved savedPosition
	if json.Unmarshal([]byte(plaintext.DecodeDocument(content)), &saved) != nil {
		// The decoder's error could quote a key file that was named by mistake.
		return nil, errors.New("it is damaged, or is another kind of file")
	}
	if saved.Version > positionVersion {
		return nil, client.ErrClientTooOld
	}

	_, hasPosition := position.Parse(saved.Position)
	isComplete := saved.Version == positionVersion && hasPosition && len(saved.Prefixes) > 0
	if !isComplete {
		return nil, errors.New("it lacks a valid version, position or prefix")
	}
	return &saved, nil
}

// errUnsaved indicates that the position file cannot be written.
var errUnsaved = errors.New("cannot save the position")

// save replaces the file atomically and durably.
func (f *positionFile) save(saved savedPosition) error {
	return f.explainUnsaved(f.target.ReplaceLocked(saved.writeTo))
}

// checkCreatable returns an error if save could not write the file. It leaves no file.
func (f *positionFile) checkCreatable(saved savedPosition) error {
	draft, err := f.target.NewLockedDraft()
	if err != nil {
		return f.explainUnsaved(err)
	}

	err = saved.writeTo(draft)
	return f.explainUnsaved(errors.Join(err, draft.Discard()))
}

// unsavedAdvice is the remedy for a position file that cannot be written.
const unsavedAdvice = "free space in its directory or make that directory writable, and start the forwarder again"

func (f *positionFile) explainUnsaved(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w in %s: %w; %s", errUnsaved, f.name, err, unsavedAdvice)
}
