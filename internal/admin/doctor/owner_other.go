//go:build !unix

package doctor

import "io/fs"

// ownerOf reports root as the owner of every file on systems without user IDs, so that no file is
// considered foreign.
func ownerOf(fs.FileInfo) string { return "0" }
