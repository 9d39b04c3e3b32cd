//go:build !unix

package doctor

import "io/fs"

// ownerOf takes every file for root's where files have no user id, so that none is foreign.
func ownerOf(fs.FileInfo) string { return "0" }
