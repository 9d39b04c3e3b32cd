package httpapi

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

func (m *model) Clock() clock.Report { return clock.Alone(time.Now(), time.Time{}) }

// clockedModel is a model whose time is set by the test.
type clockedModel struct {
	*model
	now time.Time
}

func (c *clockedModel) Clock() clock.Report { return clock.Alone(c.now, time.UnixMicro(c.started)) }

func TestLedgerTimeAheadOfClock(t *testing.T) {
	m := &clockedModel{model: newModel()}
	first := time.UnixMicro(m.started).UTC()
	m.now = first
	api := New(Options{Backend: serving(m)})
	after := func(d time.Duration) string { return first.Add(d).Format(time.RFC3339Nano) }
	doRequest(api, "PUT /v1/kv/a", "old").wantStatus(t, 201)
	m.started += (24 * time.Hour).Microseconds()
	doRequest(api, "PUT /v1/kv/a", "new").wantStatus(t, 201)
	doRequest(api, "PUT /v1/kv/b", "new").wantStatus(t, 201)
	for _, c := range []struct {
		now, asked time.Duration
		want       string
	}{
		{time.Second, 0, "old"}, // the time in its receipt
		{25 * time.Hour, time.Hour, "old"},
		{time.Hour, time.Minute, "old"},
		{time.Hour, time.Hour - time.Second, "new"},
		{time.Hour, 2 * time.Hour, "new"},
	} {
		m.now = first.Add(c.now)
		if got := doRequest(api, "GET /v1/kv/a?as_of_time="+after(c.asked), "").body; got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
	if got := doRequest(api, "GET /v1/entries?from_time="+after(time.Hour), "").decodeList(t); len(got.Entries) != 2 {
		t.Errorf("the filter does not use the entries' times: %+v", got)
	}
	scan := "GET /v1/range?limit=1&as_of_time=" + after(time.Hour)
	next, _ := doRequest(api, scan, "").decodeJSON(t)["next"].(string)
	m.now = m.now.Add(time.Minute)
	if got := doRequest(api, scan+"&cursor="+next, "").wantStatus(t, 200).body; !strings.Contains(got, `"key":"b"`) {
		t.Errorf("the second page, a minute later: %s", got)
	}
	if p := doRequest(api, "GET /health", "").wantStatus(t, 200); p.decodeJSON(t)["status"] != "degraded" || !strings.Contains(p.body, `"ledger_ahead_seconds":82740`) {
		t.Error(p.body)
	}
}

func TestKeysExpireByClusterTime(t *testing.T) {
	m := &clockedModel{newModel(), time.Now()}
	api := New(Options{Backend: serving(m)})
	ring := protectModel(t, m.model)
	ring.addKey(t, m.model, rand.NewChaCha8([32]byte{8}), access.Key{Name: "brief", Role: access.Reader, Expires: m.now.Add(time.Hour)})
	doRequest(api, "GET /v1/kv/a", "", bearer(ring["brief"])).wantStatus(t, 404)
	m.now = m.now.Add(2 * time.Hour)
	doRequest(api, "GET /v1/kv/a", "", bearer(ring["brief"])).wantStatus(t, 401)
}
