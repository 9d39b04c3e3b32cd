package lake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// The keys of a file's metadata.
const (
	checkpointKey = "scribe.checkpoint"
	stateKey      = "scribe.export"
)

const formatVersion = 1

// readBytes is the size of the requests that read a column from the store.
const readBytes = 1 << 20

var retry = objstore.Retry{Tries: 6}

func fileName(part int) string { return fmt.Sprintf("part-%010d.parquet", part) }

// state is the metadata of a file.
type state struct {
	Version       int      `json:"version"`
	Part          int      `json:"part"`
	Prefix        string   `json:"prefix"` // percent-encoded, because it need not be UTF-8
	Scope         []string `json:"access_prefixes,omitempty"`
	SubjectValues bool     `json:"subject_values"`
	Verified      bool     `json:"verified"`
	Plain         bool     `json:"plain"`       // this file and all earlier ones have only the plain encoding
	ExactNulls    bool     `json:"exact_nulls"` // neither this file nor an earlier one has empty values in place of nulls
	history.Cursor
	// Subjects, if it is set, is the encoded history.SubjectSet of this file and all earlier ones.
	Subjects []byte `json:"subjects,omitempty"`

	checkpoint string // a signed note
}

func newState(r *history.Reader, isVerified bool) state {
	return state{Version: formatVersion, Prefix: (&url.URL{Path: r.Prefix}).EscapedPath(), Scope: slices.Sorted(slices.Values(r.Scope)),
		SubjectValues: r.SubjectValues, Verified: isVerified, Plain: true, ExactNulls: true, checkpoint: r.Checkpoint.Note}
}

// checkFollows returns an error unless s has the options and the history of last.
func (s *state) checkFollows(ctx context.Context, c *client.Client, last *state, newOrigin string) error {
	if option := s.findDifference(last); option != "" {
		return fmt.Errorf("it was written %s; use the same options, or a new destination", option)
	}
	// The key that signed the earlier checkpoint may be retired, so only its tree is compared.
	earlier, _, err := tlog.ParseCheckpoint(last.checkpoint)
	if err != nil {
		return err
	}
	c.SetPin(earlier)
	_, err = c.Accept(ctx, s.checkpoint)
	if client.Refused(err) || errors.Is(err, client.ErrInconclusive) {
		return fmt.Errorf("it is from another ledger, or has entries that this ledger lacks, as after a restore; "+
			"use a new destination, unless the source only lags: %w", err)
	}
	// A staging copy extends the same history, and its rows would shut production out.
	if origin, _, _ := strings.Cut(s.checkpoint, "\n"); err == nil && origin != earlier.Origin && origin != newOrigin {
		return fmt.Errorf("it is from %s, and this ledger is a restored copy or a successor; if it has replaced that one, "+
			"add --new-origin %s", earlier.Origin, origin)
	}
	return err
}

// findDifference describes an option of last that s does not share, or returns "".
func (s *state) findDifference(last *state) string {
	with := map[bool]string{true: "with", false: "without"}
	switch {
	case s.Prefix != last.Prefix:
		return fmt.Sprintf("with the prefix %q", last.Prefix)
	case !slices.Equal(s.Scope, last.Scope):
		return fmt.Sprintf("with an access key whose prefixes are %q", last.Scope)
	case s.SubjectValues != last.SubjectValues:
		return with[last.SubjectValues] + " --subject-values"
	case s.Verified != last.Verified:
		return with[last.Verified] + " --verifier-key"
	}
	return ""
}

// readLastState returns the export's files and the metadata of the last, which is nil if there is none.
func readLastState(ctx context.Context, store objstore.Store) (files []objstore.Object, s *state, _ error) {
	err := retry.Do(ctx, func(ctx context.Context) (err error) {
		files, err = listFiles(ctx, store)
		if err != nil || len(files) == 0 {
			return err
		}
		last := files[len(files)-1]
		if _, s, err = openFile(ctx, store, last); err != nil {
			return fmt.Errorf("reading %s in %s: %w", last.Key, store.Name(), err)
		}
		return nil
	})
	return files, s, err
}

// listFiles returns the Parquet files in order, and checks that none is missing or foreign.
func listFiles(ctx context.Context, store objstore.Store) (files []objstore.Object, _ error) {
	for page, err := range objstore.Pages(ctx, store, "", "") {
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			if !strings.HasSuffix(o.Key, ".parquet") || strings.Contains(o.Key, "/") {
				continue
			}
			if o.Key != fileName(len(files)) {
				return nil, fmt.Errorf("%s has %s where %s is expected; an export needs all of its files and no other Parquet files",
					store.Name(), o.Key, fileName(len(files)))
			}
			files = append(files, o)
		}
	}
	return files, nil
}

// openFile opens one of the export's files, and returns its metadata.
func openFile(ctx context.Context, store objstore.Store, o objstore.Object) (*parquet.File, *state, error) {
	f, err := parquet.OpenFile(objectReader{ctx, store, o.Key}, o.Size,
		parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true), parquet.ReadBufferSize(readBytes))
	if err != nil {
		return nil, nil, err
	}
	s := new(state)
	text, _ := f.Lookup(stateKey)
	if json.Unmarshal([]byte(text), s) != nil || s.Version != formatVersion || fileName(s.Part) != o.Key {
		return nil, nil, errors.New("the file was renamed, or written by another program or a newer version")
	}
	s.checkpoint, _ = f.Lookup(checkpointKey)
	return f, s, nil
}

// An objectReader is an io.ReaderAt for an object.
type objectReader struct {
	ctx   context.Context
	store objstore.Store
	key   string
}

func (r objectReader) ReadAt(p []byte, off int64) (int, error) {
	if err := objstore.ReadAt(r.ctx, r.store, r.key, p, off); err != nil {
		return 0, err
	}
	return len(p), nil
}
