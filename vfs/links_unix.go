//go:build unix

package vfs

import "syscall"

// CountNames implements the function of that name.
func (f *osFile) CountNames() (int, error) {
	info, err := f.f.Stat()
	if err != nil {
		return 0, err
	}
	return int(info.Sys().(*syscall.Stat_t).Nlink), nil
}
