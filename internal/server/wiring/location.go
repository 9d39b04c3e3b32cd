package wiring

import (
	"fmt"
	"io/fs"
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
	l.Adapters = adapters(os.DirFS("/sys/class/net"))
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

// adapters returns the permanent addresses of the network devices in Linux's directory of
// interfaces. It omits virtual interfaces and random addresses, which can change at every start.
func adapters(interfaces fs.FS) (addresses []string) {
	read := func(name string) string {
		b, _ := fs.ReadFile(interfaces, name) // an unreadable interface is omitted
		return strings.TrimSpace(string(b))
	}
	all, _ := fs.ReadDir(interfaces, ".") // other systems have none
	for _, e := range all {
		if _, err := fs.Stat(interfaces, e.Name()+"/device"); err != nil || read(e.Name()+"/addr_assign_type") != "0" {
			continue
		}
		if address := read(e.Name() + "/address"); address != "" {
			addresses = append(addresses, address)
		}
	}
	return addresses
}
