package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// The fake's entries are one microsecond apart, so the newest of its 20 is 19 µs after start.
func TestMaxAge(t *testing.T) {
	ctx := context.Background()
	start := time.UnixMicro(1_700_000_000_000_000)
	now := start
	f, c, _ := signedFake(t, Options{InclusionOnly: true, MaxAge: time.Minute, Now: func() time.Time { return now }})
	get := func(key string, o GetOptions) error { _, err := c.Get(ctx, key, o); return err }
	asked := 0
	f.tamper = func(path string, _ map[string]any) {
		if strings.HasPrefix(path, "/verify/") || path == "list" {
			asked++
		}
	}
	if err := get("k1", GetOptions{}); err != nil || asked != 1 {
		t.Errorf("a new entry, with %d requests: %v", asked, err)
	}
	now = start.Add(time.Minute + 10)
	if err := get("k1", GetOptions{}); err != nil {
		t.Errorf("an old entry in a ledger that has newer ones: %v", err)
	}
	now = start.Add(2 * time.Minute)
	var stale *StaleError
	if err := get("k1", GetOptions{}); !errors.As(err, &stale) || !stale.Newest.Equal(f.all[19].Time) || stale.Checkpoint.Size != 20 {
		t.Errorf("nothing was written for two minutes: %v", err)
	}
	if err := get("k1", GetOptions{Version: AtSeq(8)}); err != nil {
		t.Errorf("a version by its seq is the same at any time: %v", err)
	}
	if _, err := c.Verify(ctx, "k1", VerifyOptions{}); !errors.As(err, &stale) {
		t.Error(err)
	}
	now = start.Add(-2 * time.Minute)
	if err := get("k1", GetOptions{}); !errors.As(err, &stale) || !strings.Contains(err.Error(), "clock") {
		t.Errorf("the ledger's time lies ahead: %v", err)
	}

	// After a write, one proof of that entry's time serves all reads of the same checkpoint.
	now = start.Add(time.Hour)
	f.append(OpPut, "late", "x", "")
	f.all[20].Time = now.Add(-time.Second)
	f.redate(20)
	asked = 0
	for range 5 {
		if err := get("k1", GetOptions{}); err != nil {
			t.Error(err)
		}
	}
	if asked != 5+2 {
		t.Errorf("%d requests", asked)
	}
	// An old checkpoint stays stale even if newer ones are known.
	f.lag = 1
	if err := get("k1", GetOptions{}); !errors.As(err, &stale) {
		t.Errorf("a frozen view: %v", err)
	}
}

// The last entries are the ledger's own, or are not visible to this client.
func TestMaxAgeAfterSegmentEntries(t *testing.T) {
	ctx := context.Background()
	now := time.UnixMicro(1_700_000_000_000_000).Add(time.Minute)
	f, _, k := signedFake(t, Options{})
	f.all, f.leaves = f.all[:12], f.leaves[:12]
	f.all[10].Time = now.Add(-time.Second)
	f.redate(10)
	o := Options{MaxAge: 10 * time.Second, Now: func() time.Time { return now }, Verifiers: []string{k.Verifier()}, Rounds: 1,
		InclusionOnly: true}
	if _, err := f.client(o).Get(ctx, "k1", GetOptions{}); err != nil {
		t.Error(err)
	}
	var stale *StaleError
	o.HTTPClient = &http.Client{Transport: forbidEntries{}}
	if _, err := f.client(o).Get(ctx, "k1", GetOptions{}); !errors.As(err, &stale) || !IsCode(err, CodeForbidden) {
		t.Error(err)
	}
}

// The only recent entry that the client can see is followed by many that it cannot.
func TestMaxAgeSearchesBeyondTheTail(t *testing.T) {
	now := time.UnixMicro(1_700_000_000_000_000).Add(time.Minute)
	f, c, _ := signedFake(t, Options{InclusionOnly: true, MaxAge: 10 * time.Second, Now: func() time.Time { return now }})
	f.all[19].Time = now
	f.redate(19)
	for range maxTail {
		f.add(OpSegment, f.all[11].Key, string(f.all[11].Value), "")
	}
	if _, err := c.Get(t.Context(), "k1", GetOptions{}); err != nil {
		t.Error(err)
	}
}

func TestMaxAgeOfCurrentReads(t *testing.T) {
	now := time.UnixMicro(1_700_000_000_000_000)
	_, c, _ := signedFake(t, Options{MaxAge: time.Minute, Now: func() time.Time { return now }})
	for _, stale := range []bool{false, true} {
		for _, version := range []Selector{{}, AsOfTime(now.Add(time.Second))} {
			if _, err := c.Get(t.Context(), "k1", GetOptions{Version: version}); (err != nil) != stale || stale && !errors.As(err, new(*StaleError)) {
				t.Errorf("%s, stale %v: %v", version.name, stale, err)
			}
		}
		if _, err := c.Get(t.Context(), "k1", GetOptions{Version: AsOfSeq(9)}); err != nil {
			t.Errorf("the past does not age: %v", err)
		}
		now = now.Add(time.Hour)
	}
}

// forbidEntries is a transport that rejects /v1/entries with 403.
type forbidEntries struct{}

func (forbidEntries) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/v1/entries" {
		return http.DefaultTransport.RoundTrip(r)
	}
	return &http.Response{StatusCode: 403, Header: http.Header{"Content-Type": {"application/problem+json"}}, Request: r,
		Body: io.NopCloser(strings.NewReader(`{"code":"forbidden"}`))}, nil
}

func TestProvenTimesKeepTheOldestAndTheNewest(t *testing.T) {
	var h history
	const last = 2 * maxProvenTimes
	for seq := range uint64(last + 1) {
		h.recordTime(&tlog.Record{Seq: seq, Time: int64(seq)}, false)
	}
	if n := len(h.times); n != maxProvenTimes || h.times[0].seq != 0 || h.times[n-1].seq != last {
		t.Errorf("the client remembers %v", h.times)
	}
}
