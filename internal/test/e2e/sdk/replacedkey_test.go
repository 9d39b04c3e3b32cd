//go:build sdk

package sdk

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkReplacedKey replaces the access key file during a call by that of a key with other prefixes.
func sdkReplacedKey(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	keys := e2e.Protect(t, node)
	forEachLanguage(t, func(t *testing.T, d *driver) {
		// Each language has its own keys and entries, so that they can all wait at the same time.
		root := d.name + "/"
		secrets := map[string]string{
			"unlimited": keys.Secret("alice"),
			"tenant":    keys.Add(d.name+"-tenant", "--tenant", d.name, "--prefix", root+"both/"),
		}
		for name, folders := range map[string]string{"a": "a both", "b": "b both", "ab": "a b both"} {
			args := []string{"--role", "writer"}
			for folder := range strings.FieldsSeq(folders) {
				args = append(args, "--prefix", root+folder+"/")
			}
			secrets[name] = keys.Add(d.name+"-"+name, args...)
		}
		t.Parallel()
		s := &replacedSession{driver: d, node: node, g: startGateway(t, node), root: root, secrets: secrets,
			file: filepath.Join(t.TempDir(), "app.key")}
		s.checkWatch("watch", "a", "ab", "a b both")
		s.checkWatch("watch_batches", "ab", "a", "a both")
		s.checkWatch("watch_batches", "a", "b", "b both")
		s.checkWatch("watch", "tenant", "unlimited", "a b both")
		s.checkWatch("watch", "unlimited", "tenant", "both")
		s.checkList(prefixRequest("entries", root), "/v1/entries", "unlimited", "a")
		s.checkList(prefixRequest("range", root).with("page_size", 2), "/v1/proof/answer", "a", "ab")
		s.checkList(keyRequest("history", root+"both/last").with("page_size", 2), "/v1/proof/answer", "a", "unlimited")
	})
}

// A replacedSession is a client whose access key is in a file.
type replacedSession struct {
	*driver
	node       *e2e.Process
	g          *gateway
	root, file string
	secrets    map[string]string
}

func (s *replacedSession) openAs(name string) {
	e2e.SaveText(s.t, s.file, s.secrets[name])
	s.open(sdkRequest{"verify": []string{s.node.VerifierKey()}, "access_key_file": s.file}, s.g.url)
}

func (s *replacedSession) replaceKey(name string) {
	e2e.SaveText(s.t, s.file, s.secrets[name])
	time.Sleep(1100 * time.Millisecond) // The clients reread their files after a second.
}

// checkWatch replaces the key of an open watch. visible has the folders of the new key.
func (s *replacedSession) checkWatch(op, from, to, visible string) {
	s.g.use(http.DefaultTransport)
	s.openAs("unlimited")
	// The batch ends with an entry that no watch selects.
	first := s.write(batchRequest(putRequest(s.root+"both/first", ""), putRequest("other", ""))).FirstSeq
	want := []string{s.root + "both/first"}
	for folder := range strings.FieldsSeq(visible) {
		want = append(want, s.root+folder+"/second")
	}
	want = append(want, s.root+"both/last")

	s.openAs(from)
	var replacing sync.WaitGroup
	defer replacing.Wait()
	s.g.use(afterResponse("/v1/watch", sync.OnceFunc(func() {
		replacing.Go(func() {
			s.replaceKey(to)
			for key := range strings.FieldsSeq("a/second b/second both/second both/last") {
				s.node.Put(s.root+key, "")
			}
		})
	})))
	got := s.watchKeys(sdkRequest{"op": op, "prefix": []byte(s.root), "from": first, "count": len(want)})
	if !slices.Equal(got, want) {
		s.t.Errorf("%s from key %s to %s: got %q, want %q", op, from, to, got, want)
	}
}

// checkList replaces the key while a route responds to the old one.
func (s *replacedSession) checkList(r sdkRequest, route, from, to string) {
	s.openAs(from)
	s.g.use(afterResponse(route, sync.OnceFunc(func() { s.replaceKey(to) })))
	if a := s.call(r); !slices.Contains([]string{"", "inconclusive", "unprovable"}, a.Kind) {
		s.t.Errorf("%v from key %s to %s: got %v, want a result or no verdict", r, from, to, a)
	}
}

// afterResponse forwards all requests, and calls f before it returns a response of the route.
func afterResponse(route string, f func()) roundTripFunc {
	return func(r *http.Request) (*http.Response, error) {
		resp, err := http.DefaultTransport.RoundTrip(r)
		if strings.HasPrefix(r.URL.Path, route) {
			f()
		}
		return resp, err
	}
}

// watchKeys returns the keys of the entries that a watch or a watch of batches yields.
func (d *driver) watchKeys(r sdkRequest) (keys []string) {
	d.t.Helper()
	events := make([][]sdkEntry, 1)
	var result any = &events[0]
	if r["op"] == "watch_batches" {
		result = &events
	}
	a := d.call(r)
	if a.Kind != "" || json.Unmarshal(a.OK, result) != nil {
		d.t.Errorf("%v: %v", r, a)
	}
	for _, e := range slices.Concat(events...) {
		keys = append(keys, string(e.Key))
	}
	return keys
}
