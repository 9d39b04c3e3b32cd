//go:build !unix && !windows

package trust

import (
	"context"
	"errors"
	"io"
)

// Systems without file locks, such as WebAssembly, can use the client but not a state file.

// Load returns errors.ErrUnsupported.
func Load(string) (State, error) { return State{}, errors.ErrUnsupported }

// Store returns errors.ErrUnsupported.
func Store(string, []byte) error { return errors.ErrUnsupported }

// Lock returns errors.ErrUnsupported.
func Lock(context.Context, string) (io.Closer, error) { return nil, errors.ErrUnsupported }

func readKeyFile(string) ([]byte, error) { return nil, errors.ErrUnsupported }
