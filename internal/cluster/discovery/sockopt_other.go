//go:build !unix

package discovery

import "errors"

// Nodes run only on Unix. The scribe command also builds for other systems, and imports this
// package to read a data directory.

func sharePort(int) error { return errors.ErrUnsupported }

func (route) joinGroup(int) error { return errors.ErrUnsupported }
