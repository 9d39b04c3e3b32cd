//go:build !unix

package userfile

import (
	"io/fs"
	"os"
)

// These systems have no root user. On Windows, a new file inherits its directory's permissions.

func ownerToKeep(fs.FileInfo) *owner { return nil }

func rootOpenFlags() int { return 0 }

func (*owner) assign(*os.File) error { return nil }

func (*owner) adopt(*os.File) error { return nil }
