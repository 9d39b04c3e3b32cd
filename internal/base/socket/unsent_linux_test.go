package socket

import (
	"testing"
	"time"
)

// TestLimitUnsent checks that the kernel buffers little for a peer that does not read.
func TestLimitUnsent(t *testing.T) {
	near, _ := pair(t)
	LimitUnsent(near, 128<<10)
	_ = near.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
	if n, _ := near.Write(make([]byte, 4<<20)); n > 1<<20 {
		t.Errorf("the kernel has taken %d bytes", n)
	}
}
