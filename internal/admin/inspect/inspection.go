package inspect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Options selects what to print and where.
type Options struct {
	FS   vfs.FS
	Lock func(name string) (io.Closer, error) // acquires a shared lock on an existing file
	Out  io.Writer
	JSON bool // one object per line

	Records, Entries, Blocks bool // what to list

	Limit uint64 // per list; 0 means no limit
	Key   string // with ByKey, the only key to list
	ByKey bool
}

// Paths prints files and directories and returns the number of corruptions found.
func Paths(ctx context.Context, names []string, o Options) (damages int, err error) {
	in := newInspection(o)
	err = in.showPaths(ctx, names)
	return in.corruptions, cmp.Or(err, in.out.Err)
}

// inspection is the state of one call to Paths or Archive.
type inspection struct {
	Options
	out *humanize.Printer

	listed      uint64 // items listed for the current path
	corruptions int
}

func newInspection(o Options) *inspection {
	o.Records, o.Entries = o.Records || o.ByKey, o.Entries || o.ByKey
	return &inspection{Options: o, out: &humanize.Printer{W: o.Out}}
}

// errLimit stops a listing that has reached its limit.
var errLimit = errors.New("limit")

// pathKind is the type of a file or directory.
type pathKind string

const (
	kindDirectory pathKind = "directory" // a data directory
	kindLog       pathKind = "log"
	kindLogFile   pathKind = "log file"
	kindSegment   pathKind = "segment"
	kindManifest  pathKind = "manifest"
	kindIdentity  pathKind = "identity"
)

func (in *inspection) showPaths(ctx context.Context, names []string) error {
	for i, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		if i > 0 && !in.JSON {
			in.out.Printf("\n")
		}
		if err := in.showPath(filepath.ToSlash(filepath.Clean(name))); err != nil {
			return err
		}
	}
	return nil
}

func (in *inspection) showPath(name string) error {
	in.listed = 0
	kind, err := in.kindOf(name)
	if err != nil {
		return err
	}
	switch kind {
	case kindDirectory:
		err = in.showDirectory(name)
	case kindLog:
		err = in.showLog(name, "")
	case kindLogFile:
		err = in.showLog(path.Dir(name), path.Base(name))
	case kindSegment:
		err = in.showSegment(name)
	case kindManifest:
		err = in.showManifest(name)
	case kindIdentity:
		err = in.showIdentity(path.Dir(name))
	}
	if errors.Is(err, errLimit) {
		return nil
	}
	return err
}

// kindOf classifies a directory by the names in it, and a file by its magic bytes or else its name.
func (in *inspection) kindOf(name string) (pathKind, error) {
	info, err := in.FS.Stat(name)
	if err != nil {
		return "", err
	}
	if info.IsDir {
		names, err := in.FS.List(name)
		if err != nil {
			return "", err
		}
		switch {
		case slices.Contains(names, "IDENTITY") || slices.Contains(names, "MANIFEST") || slices.Contains(names, "wal") ||
			slices.Contains(names, bootstrap.RecordName):
			return kindDirectory, nil
		case slices.ContainsFunc(names, func(n string) bool { return n == "origin" || strings.HasSuffix(n, ".log") }):
			return kindLog, nil
		}
		if err := RejectArchive(in.FS, "inspect", name); err != nil {
			return "", err
		}
		return "", fmt.Errorf("%s: not a data directory or a log directory", humanize.Key(name))
	}
	head, tail, err := in.readEnds(name, info.Size)
	if err != nil {
		return "", err
	}
	base := path.Base(name)
	switch {
	case head == "SCRIBWAL":
		return kindLogFile, nil
	case head == "SCRBMAN\n":
		return kindManifest, nil
	case tail == "SCRBSEG\n":
		return kindSegment, nil
	case base == "IDENTITY":
		return kindIdentity, nil
	case strings.HasSuffix(base, ".seg"):
		return kindSegment, nil
	case strings.HasSuffix(base, ".log"):
		return kindLogFile, nil
	case base == "MANIFEST":
		return kindManifest, nil
	}
	return "", fmt.Errorf("%s: not a recognized node file, by content or name", humanize.Key(name))
}

// readEnds returns up to 8 bytes from each end of a file.
func (in *inspection) readEnds(name string, size int64) (head, tail string, err error) {
	f, err := in.FS.Open(name)
	if err != nil {
		return "", "", err
	}
	defer f.Close()
	for _, at := range []struct {
		off int64
		to  *string
	}{{0, &head}, {max(size-8, 0), &tail}} {
		b := make([]byte, min(size, 8))
		if n, err := f.ReadAt(b, at.off); n < len(b) && !errors.Is(err, io.EOF) {
			return "", "", err
		}
		*at.to = string(b)
	}
	return head, tail, nil
}

// damageJSON describes one corruption.
type damageJSON struct {
	Kind    string `json:"kind"` // damage
	File    string `json:"file"`
	Offset  int64  `json:"offset"`
	Problem string `json:"problem"`
	Lost    string `json:"lost,omitempty"`
}

func (in *inspection) reportCorruption(file string, offset int64, lost, problem string) error {
	in.corruptions++
	d := damageJSON{Kind: "damage", File: file, Offset: offset, Problem: problem, Lost: lost}
	if in.JSON {
		return in.printJSON(d)
	}
	in.out.Printf("DAMAGE  %s at %d: %s\n", humanize.Key(file), offset, humanize.Line(problem))
	if lost != "" {
		in.out.Printf("        lost: %s\n", humanize.Line(lost))
	}
	return in.out.Err
}

// reportIfCorrupt prints err as a finding if it indicates corruption. It returns any other error.
func (in *inspection) reportIfCorrupt(err error) error {
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) {
		return err
	}
	return in.reportCorruption(corrupt.File, corrupt.Offset, "", corrupt.Reason)
}

func (in *inspection) printJSON(doc any) error {
	encode := json.NewEncoder(in.out.W)
	encode.SetEscapeHTML(false)
	return encode.Encode(doc)
}

// countListed counts a listed item. It returns errLimit if the limit has been reached.
func (in *inspection) countListed() error {
	if in.Limit > 0 && in.listed == in.Limit {
		return errLimit
	}
	in.listed++
	return in.out.Err
}

// printRow prints a label and its value.
func (in *inspection) printRow(name, format string, args ...any) {
	in.out.Printf("%-14s "+format+"\n", append([]any{name}, args...)...)
}

// isLocked reports whether a node is using the directory.
func (in *inspection) isLocked(dir string) (bool, error) {
	held, err := in.Lock(path.Join(dir, identity.LockName))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return true, nil
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	return false, held.Close()
}

// RejectArchive returns an error if dir is an archive instead of a data directory.
func RejectArchive(fsys vfs.FS, command, dir string) error {
	names, err := fsys.List(dir)
	if err != nil || !slices.Contains(names, objstore.LedgerName) || slices.Contains(names, "IDENTITY") {
		return nil // opening the directory reports any other problem
	}
	return fmt.Errorf("%s is a ledger's archive, not a data directory; use scribe %s --bucket %[1]s", humanize.Key(dir), command)
}
