//go:build unix

package vfs

import (
	"os"
	"syscall"
)

// CountNames implements the function of that name.
func (f *osFile) CountNames() (int, error) {
	info, err := f.f.Stat()
	if err != nil {
		return 0, err
	}
	return int(info.Sys().(*syscall.Stat_t).Nlink), nil
}

// MayBeReplaced implements the function of that name.
func (f *osFile) MayBeReplaced(name string) (bool, error) {
	own, err := f.f.Stat()
	if err != nil {
		return false, err
	}
	named, err := os.Stat(name)
	if err != nil {
		return false, err
	}
	return !os.SameFile(own, named), nil
}
