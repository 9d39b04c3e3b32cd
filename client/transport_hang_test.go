package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// slowHosts is a transport whose hosts behave according to their name prefix: "stopped" never
// responds, "stuck" responds only to /livez, "slow" responds to everything else after 8 s, "far"
// responds to everything after 8 s, "busy" after 1 s, and "cut" stops in the middle of a response.
type slowHosts struct{}

func (slowHosts) RoundTrip(r *http.Request) (*http.Response, error) {
	const never = 1000 * time.Hour
	kind, probe := strings.TrimRight(r.URL.Host, "12"), r.URL.Path == "/livez"
	delays := map[string]time.Duration{"stopped": never, "far": 8 * time.Second, "stuck": never, "slow": 8 * time.Second,
		"busy": time.Second}
	if probe {
		delays["stuck"], delays["slow"], delays["cut"] = 0, 0, never
	}
	if err := backoff.Sleep(r.Context(), delays[kind]); err != nil {
		return nil, err
	}
	var body io.Reader = strings.NewReader(receiptJSON)
	if r.URL.Path == watchPath {
		body = strings.NewReader(entryLines(0))
	}
	if kind == "cut" {
		rest, w := io.Pipe()
		context.AfterFunc(r.Context(), func() { w.CloseWithError(context.Cause(r.Context())) })
		body = rest
	}
	header := http.Header{"X-Scribe-From": {"0"}, "Content-Type": {"application/x-tar"}} // for a watch and a backup
	return &http.Response{StatusCode: 200, Header: header, Body: io.NopCloser(body)}, nil
}

func among(t *testing.T, hosts string) *Client {
	endpoints := strings.Fields("http://" + strings.ReplaceAll(hosts, " ", " http://"))
	return newTestClient(t, endpoints, Options{HTTPClient: &http.Client{Transport: slowHosts{}}})
}

func TestHangingEndpointIsAbandoned(t *testing.T) {
	for name, ask := range map[string]func(*Client, context.Context) error{
		"read": (*Client).Ping,
		"write": func(c *Client, ctx context.Context) error {
			_, err := c.PutReader(ctx, "a", strings.NewReader("v"), PutOptions{})
			return err
		},
		"writer": func(c *Client, ctx context.Context) error {
			w := c.NewWriter(nil)
			return errors.Join(w.Write(ctx, BatchOp{Op: OpPut, Key: "a"}), w.Flush(ctx))
		},
		"download": func(c *Client, ctx context.Context) error {
			body, err := c.Snapshot(ctx, 0, nil)
			if err != nil {
				return err
			}
			return body.Close()
		},
		"watch": func(c *Client, ctx context.Context) (err error) {
			for _, err = range c.Watch(ctx, WatchOptions{}) {
				break
			}
			return err
		},
	} {
		for _, tc := range []struct {
			hosts    string
			deadline time.Duration
			failures int // before the first success
		}{
			{"stopped well", 250 * time.Millisecond, 0},
			{"stopped1 stopped2 well", time.Second, 0},
			{"stuck well", time.Second, 1},
			{"slow1 slow2", 9 * time.Second, 0}, // A slow request keeps its whole deadline.
			{"far1 far2", 9 * time.Second, 0},
		} {
			synctest.Test(t, func(t *testing.T) {
				c := among(t, tc.hosts)
				for i := range tc.failures + 1 {
					ctx, cancel := context.WithTimeout(t.Context(), tc.deadline)
					if err := ask(c, ctx); (err == nil) != (i == tc.failures) {
						t.Errorf("%s %d at %s: %v", name, i, tc.hosts, err)
					}
					cancel()
				}
			})
		}
	}
}

func TestHangWithoutDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, hosts := range []string{"stopped well", "cut well"} {
			c, began := among(t, hosts), time.Now()
			if err := errors.Join(c.Ping(t.Context()), c.Ping(t.Context())); err != nil || time.Since(began) != 2*time.Second {
				t.Errorf("%s: %v after %v", hosts, err, time.Since(began))
			}
		}
		err := among(t, "stopped").Ping(t.Context())
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "within 1m0s") {
			t.Error(err)
		}
	})
}

func TestHangWithCancelledCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := among(t, "stopped well")
		for i := range 6 {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(300*time.Millisecond, cancel)
			if err := c.Ping(ctx); (err == nil) != (i >= 4) {
				t.Errorf("call %d: %v", i, err)
			}
		}
	})
}

func TestHangDuringIdleWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := among(t, "cut well"), time.Now()
		for _, err := range c.Watch(t.Context(), WatchOptions{}) {
			if err = errors.Join(err, c.Ping(t.Context())); err != nil || time.Since(began) != 2*time.Second {
				t.Errorf("%v after %v", err, time.Since(began))
			}
			break
		}
	})
}
