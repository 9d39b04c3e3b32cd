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

// clocked is a model whose time the test sets.
type clocked struct {
	*model
	now time.Time
}

func (c *clocked) Clock() clock.Report { return clock.Alone(c.now, time.UnixMicro(c.started)) }

func TestLedgerWhoseTimeIsAhead(t *testing.T) {
	m := &clocked{model: newModel()}
	first := time.UnixMicro(m.started).UTC()
	m.now = first
	api := New(Options{Backend: Always(m)})
	after := func(d time.Duration) string { return first.Add(d).Format(time.RFC3339Nano) }
	ask(api, "PUT /v1/kv/a", "old").wants(t, 201)
	m.started += (24 * time.Hour).Microseconds()
	ask(api, "PUT /v1/kv/a", "new").wants(t, 201)
	ask(api, "PUT /v1/kv/b", "new").wants(t, 201)
	for _, c := range []struct {
		now, asked time.Duration
		want       string
	}{
		{time.Second, 0, "old"}, // the time of its receipt
		{25 * time.Hour, time.Hour, "old"},
		{time.Hour, time.Minute, "old"},
		{time.Hour, time.Hour - time.Second, "new"},
		{time.Hour, 2 * time.Hour, "new"},
	} {
		m.now = first.Add(c.now)
		if got := ask(api, "GET /v1/kv/a?as_of_time="+after(c.asked), "").body; got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
	if got := ask(api, "GET /v1/entries?from_time="+after(time.Hour), "").list(t); len(got.Entries) != 2 {
		t.Errorf("a filter does not go by the entries' times: %+v", got)
	}
	scan := "GET /v1/range?limit=1&as_of_time=" + after(time.Hour)
	next, _ := ask(api, scan, "").json(t)["next"].(string)
	m.now = m.now.Add(time.Minute)
	if got := ask(api, scan+"&cursor="+next, "").wants(t, 200).body; !strings.Contains(got, `"key":"b"`) {
		t.Errorf("the second page, a minute later: %s", got)
	}
	if p := ask(api, "GET /health", "").wants(t, 200); p.json(t)["status"] != "degraded" || !strings.Contains(p.body, `"ledger_ahead_seconds":82740`) {
		t.Error(p.body)
	}
}

func TestKeysEndByTheClustersTime(t *testing.T) {
	m := &clocked{newModel(), time.Now()}
	api := New(Options{Backend: Always(m)})
	ring := protect(t, m.model)
	ring.add(t, m.model, rand.NewChaCha8([32]byte{8}), access.Key{Name: "brief", Role: access.Reader, Expires: m.now.Add(time.Hour)})
	ask(api, "GET /v1/kv/a", "", bearer(ring["brief"])).wants(t, 404)
	m.now = m.now.Add(2 * time.Hour)
	ask(api, "GET /v1/kv/a", "", bearer(ring["brief"])).wants(t, 401)
}
