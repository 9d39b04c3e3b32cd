package model

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// The backup is older than the retention, so a write before the replay gets a key that has expired in
// the original ledger.
func TestReplayAfterAWriteWithAnExpiredKey(t *testing.T) {
	for _, c := range []struct {
		name                          string
		isErasedBefore, isErasedAfter bool // the backup
		isLikeEmbedded                bool
		wantReadable                  bool
	}{
		{name: "never erased", wantReadable: true},
		{name: "embedded", isLikeEmbedded: true, wantReadable: true},
		{name: "the backup has the erasure", isErasedBefore: true, wantReadable: true},
		{name: "the backup lacks the erasure", isErasedAfter: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newExpiryWorld(t, 1, map[string]int{})
			ann := person{expiryTenants[0], expiryNames[0]}
			put := func(key string) { w.putEvent(ann, key, client.PutOptions{Subject: ann.name}) }
			eraseAndReturn := func() {
				_, err := w.plain.Erase(w.ctx, ann.subject())
				w.must(err)
				put("acme/returned")
			}
			if c.isErasedBefore {
				eraseAndReturn()
			}
			w.saveBackup()
			if c.isErasedAfter {
				eraseAndReturn()
			}
			for range 150 {
				_, err := w.job.Expire(w.ctx, client.ExpiryOptions{})
				w.must(err)
				w.setTime(w.now.Add(day))
			}

			w.isLikeEmbedded = c.isLikeEmbedded
			statuses := w.restoreSaved()
			put("acme/new")
			for _, status := range statuses {
				w.replay(status)
			}
			_, err := w.verifying.Get(w.ctx, "acme/new", client.GetOptions{})
			if c.wantReadable {
				w.must(err)
			} else {
				w.wantCode(err, client.CodeErased)
			}
		})
	}
}
