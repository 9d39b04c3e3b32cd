//go:build !unix

package wiring

// fileID reports that the system has no device and inode numbers.
func fileID(string) (device, inode uint64, isKnown bool) { return 0, 0, false }
