package socket

import (
	"testing"
	"time"
)

// TestLimitUnsent: the kernel keeps little for a peer that does not read, however large its buffer is.
func TestLimitUnsent(t *testing.T) {
	near, _ := pair(t)
	LimitUnsent(near, 128<<10)
	_ = near.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
	if n, _ := near.Write(make([]byte, 4<<20)); n > 1<<20 {
		t.Errorf("the kernel has taken %d bytes", n)
	}
}
