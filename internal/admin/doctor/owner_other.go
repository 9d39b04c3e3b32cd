//go:build !unix

package doctor

import "io/fs"

// ownerOf treats every file as root's on systems without user IDs, so that none is foreign.
func ownerOf(fs.FileInfo) string { return "0" }
