package httpapi_test

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

func TestWatchReportsErasures(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	limited := admin.as("app", "reader", `,"prefixes":["u/"]`)
	ann, bob := admin.put("u/1", "Ann", "ann"), admin.put("v/1", "Bob", "bob")
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")
	live, all := limited.lines("/v1/watch?erasures=1&prefix=u/"), admin.lines("/v1/watch?erasures=1&prefix=u/&whole_batches=1")
	old := admin.lines("/v1/watch?prefix=u/")

	admin.admin(200, "erase", "bob")
	admin.admin(200, "erase", "ann")
	event := decode[struct{ Erasure client.Erasure }](admin, live().has(ann).body).Erasure // with no later write
	all().has(`{"erasure":`, bob)
	all().has(`{"erasure":`, ann)

	// The access key sees neither holds, nor the erasure of a generation that it has never seen.
	admin.put("v/2", "Ann", "ann")
	admin.admin(200, "erase", "ann")
	admin.admin(200, "hold", "ann")
	admin.want(201, "PUT /v1/kv/u/2 next")
	live().has(`"key":"u/2"`)
	old().has(`"key":"u/2"`)
	all().has(ann, `"erased_through":2`)
	all().has(`"entries":[`, `"key":"u/2"`)

	resumed := limited.lines("/v1/watch?erasures=1&prefix=u/&from=0")
	resumed().has(`"key":"u/1"`, `"erased":true`)
	resumed().has(event.Position)
	limited.lines("/v1/watch?erasures=1&prefix=u/&cursor=" + event.Position)().has(`"key":"u/2"`)
	events := bufio.NewScanner(limited.open("GET /v1/watch?prefix=u/&from=0").Body)
	for events.Scan() && events.Text() != "event: erasure" {
	}
	if !events.Scan() || !strings.HasPrefix(events.Text(), `data: {"erasure":{"subject_id":"`+ann) {
		t.Errorf("got %s, %v", events.Text(), events.Err())
	}
	admin.want(400, "GET /v1/watch?erasures=1&index_rows=1")
}

func TestClientWatchesErasures(t *testing.T) {
	n := startNode(t)
	id := n.put("u/1", "Ann", "ann")
	n.admin(200, "erase", "ann")
	n.put("u/1", "back", "ann")
	n.admin(200, "erase", "ann")
	stop := errors.New("stop")
	watch := func(c *client.Client) (string, error) {
		var seen []string
		for e, err := range c.Watch(t.Context(), client.WatchOptions{Prefix: "u/", From: new(uint64(0)), Erased: func(e client.Erasure) error {
			if seen = append(seen, e.SubjectID); e.ErasedThrough == 2 {
				return stop
			}
			return nil
		}}) {
			if err != nil {
				return strings.Join(seen, " "), err
			}
			seen = append(seen, e.Key)
		}
		return "", nil
	}
	verified := client.Options{Verifiers: n.verifiers()}
	for _, o := range []client.Options{{}, verified} {
		if got, err := watch(n.connect(o, nil)); !errors.Is(err, stop) || got != "u/1 "+id+" u/1 "+id {
			t.Errorf("got %s, %v", got, err)
		}
	}
	if got, err := watch(n.connect(verified, forgesStatus{n.http.Transport})); !client.Refused(err) || got != "u/1" {
		t.Errorf("got %s, %v", got, err)
	}
}

// forgesStatus changes the status in the first erasure of a watch, and ends the watch there.
type forgesStatus struct{ http.RoundTripper }

func (f forgesStatus) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := f.RoundTripper.RoundTrip(r)
	if err != nil || r.URL.Path != "/v1/watch" {
		return response, err
	}
	defer response.Body.Close()
	var body bytes.Buffer
	for !bytes.HasSuffix(body.Bytes(), []byte("false}\"}}\n")) {
		if _, err := io.CopyN(&body, response.Body, 1); err != nil {
			return nil, err
		}
	}
	response.Body = io.NopCloser(strings.NewReader(strings.Replace(body.String(), `\"erased_through\":1`, `\"erased_through\":2`, 1)))
	return response, nil
}
