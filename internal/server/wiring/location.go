package wiring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
)

// Locate describes the machine and the existing data directory dir. A copy differs from its original
// in the host name, the path or the inode, even if it advertises the same address.
func Locate(dir string) (l node.LocationOptions) {
	host, _ := os.Hostname() // if it is unknown, the inode remains
	path, _ := filepath.Abs(dir)
	device, inode, isKnown := fileID(dir)
	l.Host = fmt.Sprintf("%s:%s:%d", host, path, inode)
	if id := bootID(); id != "" && isKnown {
		l.Boot = fmt.Sprintf("%s:%d:%d", id, device, inode)
	}
	l.IsOnDataDisk = func(store string) bool {
		folder, isFolder := strings.CutPrefix(store, "dir:")
		if !isFolder || !isKnown {
			return false
		}
		at, _, ok := fileID(folder)
		return ok && at == device
	}
	return l
}
