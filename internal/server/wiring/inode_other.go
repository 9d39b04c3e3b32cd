//go:build !unix

package wiring

// inodeOf returns 0, because the system has no inode numbers.
func inodeOf(string) uint64 { return 0 }
