package forward

import (
	"bytes"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// rejectKeys responds with status to each request that has one of the keys.
func rejectKeys(status int, keys ...string) responder {
	return func(w http.ResponseWriter, _ *http.Request, body []byte) bool {
		isBad := slices.ContainsFunc(keys, func(key string) bool { return bytes.Contains(body, []byte(`"`+key+`"`)) })
		if isBad {
			w.WriteHeader(status)
		}
		return isBad
	}
}

// lineIDs returns the id of each key's line.
func (l *ledger) lineIDs() map[string]string {
	ids := make(map[string]string)
	for e, err := range l.admin.Entries(l.T.Context(), client.EntriesOptions{Prefix: "acme/"}) {
		testkit.NoError(l.T, err)
		ids[e.Key] = e.Position()
	}
	return ids
}

func TestRejectedLineIsNamedAndSkipped(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	keys := numberedKeys("acme/", 700)
	l.put(1, keys...)
	ids := l.lineIDs()
	const first, second = 333, 699

	for _, status := range []int{400, 413, 422} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			r, position := startReceiver(t), filepath.Join(t.TempDir(), "position")
			r.setResponder(rejectKeys(status, keys[first], keys[second]))
			wantStopAt := func(bad int, skip string, want []string) {
				t.Helper()
				forwarder := l.startForwarder(r, "--position", position, "--skip", skip)
				report := gjson.Parse(forwarder.AwaitLine("rejected_id"))
				id := ids[keys[bad]]
				if report.Get("rejected_id").String() != id || !strings.Contains(report.Raw, "--skip "+id) {
					t.Errorf("got the report %s, want one that names %s", report.Raw, id)
				}

				requests := r.countRequests()
				testkit.Await(t, "another attempt", func() bool { return r.countRequests() > requests })
				forwarder.Stop()
				r.wantKeys(want...)
			}

			// A line that the receiver accepts is delivered even if --skip names it.
			wantStopAt(first, ids[keys[5]], keys[:first])
			wantStopAt(second, ids[keys[first]], slices.Concat(keys[:first], keys[first+1:second]))

			// The position passes a skipped line even if no other line follows.
			forwarder := l.startForwarder(r, "--position", position, "--skip", ids[keys[second]])
			forwarder.AwaitLine("skipping a line")
			forwarder.Stop()
			if got := gjson.Get(readFile(t, position), "position").String(); got != ids[keys[second]] {
				t.Errorf("the position is %s, want that of the skipped line, %s", got, ids[keys[second]])
			}
		})
	}
}

func TestSkipPassesLineThatFailsWithAnotherStatus(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, "acme/1", "acme/2", "acme/3")
	r.setResponder(rejectKeys(http.StatusBadGateway, "acme/2"))

	l.startForwarder(r, "--skip", l.lineIDs()["acme/2"])
	r.wantKeys("acme/1", "acme/3")
}

func TestErasedValueIsNotSentAfterFailure(t *testing.T) {
	t.Parallel()
	// With 600 lines before it, the value is not in the batch that fails.
	for _, before := range []int{0, 600} {
		t.Run(fmt.Sprint(before), func(t *testing.T) {
			t.Parallel()
			l, r := startLedger(t), startReceiver(t)
			if before > 0 {
				l.put(1, numberedKeys("acme/", before)...)
			}
			l.MustRun("put", "acme/ann", "Elm Street", "--subject", "ann")
			l.MustRun("put", "acme/ben", "Oak Street", "--subject", "ben")

			// The only failed request lasts until the erasure is complete.
			var hasFailed atomic.Bool
			erased := make(chan struct{})
			r.setResponder(func(w http.ResponseWriter, _ *http.Request, _ []byte) bool {
				if hasFailed.Swap(true) {
					return false
				}
				<-erased
				w.WriteHeader(http.StatusServiceUnavailable)
				return true
			})
			l.startForwarder(r, "--subject-values")
			testkit.Await(t, "a request", hasFailed.Load)
			_, err := l.Scribe("erase", "ann", "--yes")
			close(erased)
			testkit.NoError(t, err)

			lines := r.await(before + 3)[before:]
			if lines[0].Get("omitted").String() != "erased" || lines[1].Get("value").String() != "Oak Street" {
				t.Errorf("got %v, want an erased value and one that is not", lines)
			}
		})
	}
}

func TestTimeoutCanBeSet(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, "acme/1")
	r.setResponder(func(_ http.ResponseWriter, request *http.Request, _ []byte) bool {
		<-request.Context().Done()
		return true
	})

	forwarder := l.startForwarder(r, "--to-timeout", "50ms")
	forwarder.AwaitLine("has not responded within 50ms; raise --to-timeout")
	forwarder.Stop()
}
