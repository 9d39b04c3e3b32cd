package ownership

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestCheckGone(t *testing.T) {
	serve := func(cluster string) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if cluster != "" {
				w.Header().Set(ClusterTagHeader, ClusterTag(cluster))
			}
		}))
		t.Cleanup(s.Close)
		return s
	}
	owner, successor, other, unknown, closed := serve("owner").URL, serve("successor").URL, serve("other").URL, serve("").URL, serve("")
	closed.Close()
	for name, c := range map[string]struct {
		endpoints []string
		host      string
		isGone    bool
	}{
		"it responds":                 {[]string{successor, owner}, "", false},
		"its ports are closed":        {[]string{closed.URL, other}, "", true},
		"one endpoint is not certain": {[]string{closed.URL, unknown}, "", false},
		"it has been replaced":        {[]string{successor, unknown}, "", true},
		"another host's loopback":     {[]string{closed.URL, successor}, "another host", false},
	} {
		r := Record{Cluster: "owner", Endpoints: c.endpoints, Machine: Machine{Place: c.host}}
		if err := r.CheckGone(t.Context(), "successor", nil); (err == nil) != c.isGone || errors.Is(err, ErrRunning) != (name == "it responds") {
			t.Errorf("%s: %v", name, err)
		}
	}
	silent, cancel := context.WithCancel(t.Context())
	cancel()
	if r := (Record{Cluster: "owner", Endpoints: []string{owner}}); r.CheckGone(silent, "successor", nil) == nil {
		t.Error("an owner that does not respond in time counts as gone")
	}
}
