package subject

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A client's request waits for a short Retry-After, and fails instead of waiting for a long one.
func TestLongRetryAfterFailsRequest(t *testing.T) {
	for after, wantWaits := range map[time.Duration]int{maxRetryDelay: 2, maxRetryDelay + time.Second: 0} {
		waits := 0
		retry := objstore.Retry{Sleep: func(context.Context, time.Duration) error {
			waits++
			return nil
		}}
		objects, err := objstore.NewDir(vfs.NewMem(), "keys", objstore.DirOptions{})
		if err != nil {
			t.Fatal(err)
		}
		k := New(Options{Store: Store{Objects: objects}, Retry: retry})
		throttled := &objstore.Error{Temporary: true, RetryAfter: after, Err: errors.New("slow down")}
		err = k.store.do(t.Context(), func(context.Context) error { return throttled })
		if !errors.Is(err, throttled) || waits != wantWaits {
			t.Errorf("Retry-After %v: %v after %d waits", after, err, waits)
		}
		k.Close()
	}
}
