package wiring

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
)

// Locate describes the machine and the existing data directory dir. A copy differs from its original
// in the host name, the path or the inode, even if it advertises the same address.
func Locate(dir string) datadir.LocationOptions {
	host, _ := os.Hostname() // if it is unknown, the inode remains
	path, _ := filepath.Abs(dir)
	_, inode, _ := fileID(dir)
	return datadir.LocationOptions{Host: fmt.Sprintf("%s:%s:%d", host, path, inode)}
}
