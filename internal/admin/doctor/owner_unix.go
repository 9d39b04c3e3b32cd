//go:build unix

package doctor

import (
	"fmt"
	"io/fs"
	"syscall"
)

// ownerOf returns the user id of a file of the operating system.
func ownerOf(info fs.FileInfo) string { return fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid) }
