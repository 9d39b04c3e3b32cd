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

// Options say what is shown, and where.
type Options struct {
	FS   vfs.FS
	Lock func(name string) (io.Closer, error) // takes a shared lock on an existing file
	Out  io.Writer
	JSON bool // one object a line

	Records, Entries, Blocks bool // what to list

	Limit uint64 // of each list; 0 is none
	Key   string // with ByKey, the only key that is listed
	ByKey bool
}

// Paths shows files and directories, and returns how many damages it has met.
func Paths(ctx context.Context, names []string, o Options) (damages int, err error) {
	in := newInspection(o)
	err = in.paths(ctx, names)
	return in.damages, cmp.Or(err, in.out.Err)
}

// inspection is one run.
type inspection struct {
	Options
	out *humanize.Printer

	listed  uint64 // of the current path
	damages int
}

func newInspection(o Options) *inspection {
	o.Records, o.Entries = o.Records || o.ByKey, o.Entries || o.ByKey
	return &inspection{Options: o, out: &humanize.Printer{W: o.Out}}
}

// errLimit ends a listing that has come to its limit.
var errLimit = errors.New("limit")

// what a path is.
type pathKind string

const (
	kindDirectory pathKind = "directory" // a data directory
	kindLog       pathKind = "log"
	kindLogFile   pathKind = "log file"
	kindSegment   pathKind = "segment"
	kindManifest  pathKind = "manifest"
	kindIdentity  pathKind = "identity"
)

func (in *inspection) paths(ctx context.Context, names []string) error {
	for i, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		if i > 0 && !in.JSON {
			in.out.Printf("\n")
		}
		if err := in.path(filepath.ToSlash(filepath.Clean(name))); err != nil {
			return err
		}
	}
	return nil
}

func (in *inspection) path(name string) error {
	in.listed = 0
	kind, err := in.kindOf(name)
	if err != nil {
		return err
	}
	switch kind {
	case kindDirectory:
		err = in.directory(name)
	case kindLog:
		err = in.log(name, "")
	case kindLogFile:
		err = in.log(path.Dir(name), path.Base(name))
	case kindSegment:
		err = in.segment(name)
	case kindManifest:
		err = in.manifest(name)
	case kindIdentity:
		err = in.identity(path.Dir(name))
	}
	if errors.Is(err, errLimit) {
		return nil
	}
	return err
}

// kindOf tells what a path is: a directory by the names in it, a file by its first or last bytes, or else by its name.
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
		if err := NotArchive(in.FS, "inspect", name); err != nil {
			return "", err
		}
		return "", fmt.Errorf("%s: neither a data directory nor that of a log", humanize.Key(name))
	}
	head, tail, err := in.ends(name, info.Size)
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
	return "", fmt.Errorf("%s: no file of a node, as far as its content and its name tell", humanize.Key(name))
}

// ends returns the first and the last 8 bytes of a file, as far as it has them.
func (in *inspection) ends(name string, size int64) (head, tail string, err error) {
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

// damageJSON is one damage.
type damageJSON struct {
	Kind    string `json:"kind"` // damage
	File    string `json:"file"`
	Offset  int64  `json:"offset"`
	Problem string `json:"problem"`
	Lost    string `json:"lost,omitempty"`
}

func (in *inspection) damage(file string, offset int64, lost, problem string) error {
	in.damages++
	d := damageJSON{Kind: "damage", File: file, Offset: offset, Problem: problem, Lost: lost}
	if in.JSON {
		return in.print(d)
	}
	in.out.Printf("DAMAGE  %s at %d: %s\n", humanize.Key(file), offset, humanize.Line(problem))
	if lost != "" {
		in.out.Printf("        lost: %s\n", humanize.Line(lost))
	}
	return in.out.Err
}

// corrupt tells of an error that is damage, and returns any other.
func (in *inspection) corrupt(err error) error {
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) {
		return err
	}
	return in.damage(corrupt.File, corrupt.Offset, "", corrupt.Reason)
}

func (in *inspection) print(doc any) error {
	encode := json.NewEncoder(in.out.W)
	encode.SetEscapeHTML(false)
	return encode.Encode(doc)
}

// list counts something listed; errLimit when there have been enough.
func (in *inspection) list() error {
	if in.Limit > 0 && in.listed == in.Limit {
		return errLimit
	}
	in.listed++
	return in.out.Err
}

// row prints a name and what it is.
func (in *inspection) row(name, format string, args ...any) {
	in.out.Printf("%-14s "+format+"\n", append([]any{name}, args...)...)
}

// locked says whether a node uses a directory.
func (in *inspection) locked(dir string) (bool, error) {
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

// NotArchive refuses a folder that is an archive where a data directory is to be named.
func NotArchive(fsys vfs.FS, command, dir string) error {
	names, err := fsys.List(dir)
	if err != nil || !slices.Contains(names, objstore.LedgerName) || slices.Contains(names, "IDENTITY") {
		return nil //nolint:nilerr // what else is wrong with it shows later
	}
	return fmt.Errorf("%s is a ledger's archive, and no data directory; use scribe %s --bucket %[1]s", humanize.Key(dir), command)
}
