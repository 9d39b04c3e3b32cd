package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestRouting(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Regions["eu"][0], w.Regions["us"][0]
	e2e.Protect(t, e2e.ProcessesOf(w.Nodes)...)
	w.AwaitAgreement(w.Nodes...)
	w.SetLinksOf("us", e2e.WanLink(80*time.Millisecond))

	// Use plain HTTP. The leader acknowledges its own write before the replica can have it.
	us.Put("visit", "through us")
	if got := string(eu.Get("/v1/kv/visit").WantStatus(200).Body); got != "through us" {
		t.Errorf("the leader has %q", got)
	}
	eu.Put("visit", "through eu")
	if got := string(us.Get("/v1/kv/visit").WantStatus(200).Body); got != "through eu" {
		t.Errorf("a linearizable read at the replica gives %q", got)
	}

	v := w.NewRemoteClient(client.Options{Key: *eu.Key.Load()})
	v.SetLink("eu", e2e.WanLink(80*time.Millisecond))
	v.AwaitServedBy("us", v.StaleRead(0))
	v.AwaitServedBy("eu", v.Write)
	v.SetLink("us", e2e.Condition{Stalled: true})
	v.AwaitServedBy("eu", v.StaleRead(0))
	v.SetLink("us", e2e.Condition{})
	v.AwaitServedBy("us", v.StaleRead(time.Minute))

	w.AwaitAgreement(w.Nodes...)
	w.SetLinksOf("us", e2e.Condition{Stalled: true})
	eu.Put("visit", "only in eu")
	env := []string{"SCRIBE_ENDPOINT=" + strings.Join(v.Endpoints, ","), "SCRIBE_KEY=" + *eu.Key.Load()}
	for _, c := range []struct{ variable, flag, want string }{{"", "", "v"}, {"ap,eu", "", "only in eu"}, {"eu", "us", "v"}} {
		e2e.Eventually(t, func() string {
			args := []string{"get", "visit", "--stale"}
			if c.flag != "" {
				args = append(args, "--prefer-regions", c.flag)
			}
			_, out, errs := e2e.Run(t, append(env, "SCRIBE_PREFER_REGIONS="+c.variable), "scribe", args...)
			if strings.TrimSpace(out) != c.want {
				return fmt.Sprintf("%+v: %s%s", c, out, errs)
			}
			return ""
		})
	}
	v.AwaitServedBy("eu", v.StaleRead(time.Second))
}
