//go:build !linux || race

package socket

import "net"

// Direct returns c. Only Linux supports raw system calls, and the race detector relies on package
// net to order a write before the matching read.
func Direct(c net.Conn) net.Conn { return c }
