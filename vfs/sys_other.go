//go:build unix && !linux

package vfs

import "golang.org/x/sys/unix"

// These are fallbacks for the Linux calls, so that the code builds and the tests run on developer
// machines.

// fallocate is unsupported, so Preallocate writes zeros.
func fallocate(int, int64) error { return unix.EOPNOTSUPP }

func lowerThreadPriority() {}

func startSync(int, int64, int64) error { return nil } // the later sync does all the work

func dropCache(int) error { return nil }

func statfsSpace(st *unix.Statfs_t) Space {
	return Space{Free: uint64(st.Bavail) * uint64(st.Bsize), Total: uint64(st.Blocks) * uint64(st.Bsize)}
}
