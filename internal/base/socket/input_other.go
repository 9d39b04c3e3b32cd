//go:build !unix || aix

package socket

import "syscall"

// CanPoll indicates that HasInput works on this system.
const CanPoll = false

// HasInput must not be called on this system.
func HasInput(syscall.RawConn) bool { panic("socket: this system cannot poll a connection") }
