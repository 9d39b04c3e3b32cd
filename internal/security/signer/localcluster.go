package signer

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// HasLocalClusterKey reports whether the key file in dir holds a key of the cluster that scribe-cluster
// keeps in dir/node-*. Older versions of that program shared one file among the members, under the name
// that a single node in dir uses for its own key. Only the key's origin tells the two apart.
func HasLocalClusterKey(fsys vfs.FS, dir string) (bool, error) {
	origins, err := listMemberOrigins(fsys, dir)
	if err != nil || len(origins) == 0 {
		return false, err
	}
	lines, err := NewKeyFiles(KeyFileOptions{FS: fsys, Dir: dir}).readOwn(nil)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(lines, func(line keyLine) bool {
		return slices.Contains(origins, originOf(line.verifier))
	}), nil
}

// listMemberOrigins returns the first origin of the ledger in each of dir/node-*.
func listMemberOrigins(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var origins []string
	for _, name := range names {
		if !strings.HasPrefix(name, "node-") {
			continue
		}
		member, err := identity.Read(fsys, path.Join(dir, name))
		if err != nil || member == nil {
			// This is a log file, a member that never started, or one that will report its corruption.
			continue
		}
		origins = append(origins, cmp.Or(member.Origin, ledger.DefaultOrigin(member.LedgerID())))
	}
	return origins, nil
}
