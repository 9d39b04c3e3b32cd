//go:build !linux || race

package socket

import "net"

// Direct returns c. Only Linux lets a program make system calls itself, and the race detector learns from package net that a write comes
// before its read.
func Direct(c net.Conn) net.Conn { return c }
