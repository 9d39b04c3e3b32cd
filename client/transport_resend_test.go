package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestResendHeaders(t *testing.T) {
	sent := clockReading{wall: time.Unix(1_800_000_000, 0), monotonic: time.Now()}
	for _, row := range loadOutcomeTables(t).Resends {
		first := firstAttempt{sent: sent, retention: row.Retention * time.Second}
		now := clockReading{wall: sent.wall.Add(row.Wall * time.Millisecond), monotonic: sent.monotonic.Add(row.Monotonic * time.Millisecond)}

		h := http.Header{}
		isLate := first.setHeadersAt(h, now)
		if h.Get(resendAgeHeader) != row.Want.Age || h.Get(retentionHeader) != row.Want.Retention {
			t.Errorf("%s: %v, want %+v", row.Name, h, row.Want)
		}
		if isLate != strings.HasSuffix(row.Want.Retention, needsAge) {
			t.Errorf("%s: late: %t", row.Name, isLate)
		}
	}
}

func TestUptimeShowsASuspensionThatTheOtherClocksHide(t *testing.T) {
	sent := clockReading{wall: time.Now(), monotonic: time.Now(), uptime: time.Hour}
	now := clockReading{wall: sent.wall.Add(-time.Hour), monotonic: sent.monotonic, uptime: 2 * time.Hour}
	if age := now.since(sent); age != time.Hour {
		t.Errorf("the age is %v", age)
	}
}

// A suspendingServer responds to each request of a client as its next step says. A step that ends in
// "+sleep" then suspends the client for 11 minutes, which only the wall clock shows.
type suspendingServer struct {
	steps    []string // the last one repeats
	asleep   time.Duration
	requests []string // each as its age in minutes, its retention, and the keys of a stream
}

func (s *suspendingServer) newClient(t *testing.T, rounds int) *Client {
	return newTestClient(t, []string{"http://ledger.test"}, Options{HTTPClient: &http.Client{Transport: stubTransport(s.respond)},
		Rounds: rounds, Now: func() time.Time { return time.Now().Add(s.asleep) }})
}

func (s *suspendingServer) respond(r *http.Request) (int, string, error) {
	step, sleeps := strings.CutSuffix(s.steps[min(len(s.requests), len(s.steps)-1)], "+sleep")
	if sleeps {
		s.asleep += 11 * time.Minute
	}

	age := "-"
	if millis, err := strconv.Atoi(r.Header.Get(resendAgeHeader)); err == nil {
		age = strconv.Itoa(millis / 60_000)
	}
	keys := keysOfStream(r)
	s.requests = append(s.requests, strings.Join(append([]string{age, cmp.Or(r.Header.Get(retentionHeader), "-")}, keys...), " "))

	const forgotten = `{"type":"urn:scribe:problem:outcome_unknown","status":504,"code":"outcome_unknown","forgotten":true}` + "\n"
	const noLeader = `{"status":503,"code":"no_leader","detail":"why"}` + "\n"
	switch step {
	case "lose":
		return 0, "", io.ErrUnexpectedEOF
	case "forget":
		if keys != nil {
			return http.StatusOK, strings.Replace(strings.Repeat(forgotten, len(keys)), "{", `{"detail":"why",`, 1), nil
		}
		return http.StatusGatewayTimeout, forgotten, nil
	case "ageless":
		return http.StatusBadRequest, problemJSON(CodeBadRequest), nil
	case "reject":
		return http.StatusServiceUnavailable, problemJSON(CodeNoLeader), nil
	case "limit":
		return http.StatusTooManyRequests, problemJSON(CodeRateLimited), nil
	case "reject-lines":
		return http.StatusOK, strings.Repeat(noLeader, len(keys)), nil
	case "reject-second-line":
		return http.StatusOK, receiptJSON + "\n" + noLeader, nil
	}
	return http.StatusOK, strings.Repeat(receiptJSON+"\n", max(len(keys), 1)), nil
}

func keysOfStream(r *http.Request) (keys []string) {
	if r.URL.Path != streamPath {
		return nil
	}
	for lines := bufio.NewScanner(r.Body); lines.Scan(); {
		var op struct{ Key string }
		json.Unmarshal(lines.Bytes(), &op)
		keys = append(keys, op.Key)
	}
	return keys
}

func TestResendStatesItsAge(t *testing.T) {
	for _, tc := range []struct {
		name, key    string
		steps        []string
		wantRequests []string
		isForgotten  bool
	}{
		{"no failure", "", []string{"apply"}, []string{"- 600"}, false},
		{"after a rate limit", "", []string{"limit+sleep", "apply"}, []string{"- 600", "- 600"}, false},
		{"after a 503 that may hide an attempt", "", []string{"reject+sleep", "forget"}, []string{"- 600", "11 600;needs-age"}, true},
		{"immediately", "", []string{"lose", "apply"}, []string{"- 600", "0 600"}, false},
		{"remembered", "", []string{"lose+sleep", "apply"}, []string{"- 600", "11 600;needs-age"}, false},
		{"forgotten", "", []string{"lose+sleep", "forget", "apply"}, []string{"- 600", "11 600;needs-age"}, true},
		{"a proxy drops the age", "", []string{"lose+sleep", "ageless", "apply"}, []string{"- 600", "11 600;needs-age"}, true},
		{"the caller's key", "k", []string{"lose+sleep", "reject", "apply"}, []string{"- -", "11 -", "11 -"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &suspendingServer{steps: tc.steps}
			_, err := s.newClient(t, 4).Put(t.Context(), "a", nil, PutOptions{IdempotencyKey: tc.key})
			if !slices.Equal(s.requests, tc.wantRequests) {
				t.Errorf("%s: requests %q, want %q", tc.name, s.requests, tc.wantRequests)
			}

			unknown, isUnknown := errors.AsType[*OutcomeUnknownError](err)
			saysForgotten := isUnknown && !unknown.RepeatUntil.After(time.Now()) && strings.Contains(err.Error(), "forgotten")
			if saysForgotten != tc.isForgotten || (err != nil) != tc.isForgotten {
				t.Errorf("%s: %v", tc.name, err)
			}
		})
	}
}

func TestFailedWriteGivesItsKey(t *testing.T) {
	keyOf := func(err error) (string, time.Time) {
		if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
			return unknown.IdempotencyKey, unknown.RepeatUntil
		}
		return err.(*Error).IdempotencyKey, err.(*Error).RepeatUntil
	}
	for _, step := range []string{"lose", "reject"} {
		synctest.Test(t, func(t *testing.T) {
			s, began := &suspendingServer{steps: []string{step}}, time.Now()
			c := s.newClient(t, 1)
			_, err := c.Delete(t.Context(), "a", DeleteOptions{})
			key, until := keyOf(err)
			if key == "" || until.Sub(began) != GeneratedKeyRetention {
				t.Errorf("%s: the key %q is safe for %v", step, key, until.Sub(began))
			}

			// The repetition is a new call, and does not make the ledger remember the first one for longer.
			time.Sleep(time.Minute)
			_, err = c.Delete(t.Context(), "a", DeleteOptions{IdempotencyKey: key})
			if again, untilAgain := keyOf(err); again != key || !untilAgain.Equal(until) || s.requests[1] != "- -" {
				t.Errorf("%s, repeated: the key %q is safe for %v; requests %q", step, again, untilAgain.Sub(began), s.requests)
			}

			// Once that retention has ended, a call with the key begins a new one.
			time.Sleep(GeneratedKeyRetention)
			for _, given := range []string{key, "mine"} {
				_, err = c.Batch(t.Context(), []BatchOp{{Op: OpPut, Key: "a"}}, given)
				if got, until := keyOf(err); got != given || time.Until(until) != 24*time.Hour {
					t.Errorf("%s: the caller's key %q is safe for %v", step, got, time.Until(until))
				}
			}
		})
	}
}

func TestRepeatedCallResendsUnderTheFirstRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &suspendingServer{steps: []string{"lose", "lose", "lose+sleep", "forget"}}
		c := s.newClient(t, 2)
		_, err := c.Put(t.Context(), "a", nil, PutOptions{})
		unknown, _ := errors.AsType[*OutcomeUnknownError](err)

		time.Sleep(5 * time.Minute)
		_, err = c.Put(t.Context(), "a", nil, PutOptions{IdempotencyKey: unknown.IdempotencyKey})
		if want := []string{"- 600", "0 600", "- -", "16 600;needs-age"}; err == nil || !slices.Equal(s.requests, want) {
			t.Errorf("%v, requests %q", err, s.requests)
		}
	})
}

func TestWriterResendsApartFromNewOperations(t *testing.T) {
	const first, late, rest = "- 600 a b", "11 600;needs-age a b", "- 3660 c"
	for _, tc := range []struct {
		steps        []string
		wantRequests []string
		wantOutcomes string
	}{
		{[]string{"lose+sleep", "apply"}, []string{first, late, rest}, "a b c"},
		{[]string{"lose+sleep", "forget", "apply"}, []string{first, late, rest}, "a? b? c"},
		{[]string{"lose+sleep", "ageless", "apply"}, []string{first, late, rest}, "a? b? c"},
		{[]string{"reject-second-line+sleep", "forget", "apply"}, []string{first, late, rest}, "a? b? c"},
		{[]string{"reject+sleep", "apply"}, []string{first, "- 3660 a b c"}, "a b c"},
		{[]string{"reject-lines+sleep", "apply"}, []string{first, "- 3660 a b c"}, "a b c"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var outcomes []string
			s := &suspendingServer{steps: tc.steps}
			w := s.newClient(t, 1).NewWriter(func(o Written) error {
				if errors.As(o.Err, new(*OutcomeUnknownError)) {
					o.Key += "?"
				} else if o.Err != nil {
					o.Key += "!"
				}
				outcomes = append(outcomes, o.Key)
				return nil
			})
			write := func(key string) {
				if err := w.Write(t.Context(), BatchOp{Op: OpPut, Key: key}); err != nil {
					t.Fatal(err)
				}
			}

			write("a")
			write("b")
			if w.Flush(t.Context()) == nil {
				t.Fatal("the first flush has succeeded")
			}

			// This deadline asks for a longer retention, which the first attempt did not have.
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			write("c")
			err := w.Flush(ctx)
			if got := strings.Join(outcomes, " "); err != nil || got != tc.wantOutcomes || !slices.Equal(s.requests, tc.wantRequests) {
				t.Errorf("%q: %v, outcomes %q, requests %q", tc.steps, err, got, s.requests)
			}
		})
	}
}

func TestWriterWithoutCallbackNamesEachForgottenOperation(t *testing.T) {
	for _, end := range []string{"Flush", "Close"} {
		synctest.Test(t, func(t *testing.T) {
			c := (&suspendingServer{steps: []string{"lose+sleep", "forget"}}).newClient(t, 2)
			w := c.NewWriter(nil)
			err := errors.Join(w.Write(t.Context(), BatchOp{Op: OpPut, Key: "a"}), w.Write(t.Context(), BatchOp{Op: OpPut, Key: "b"}))
			if end == "Flush" {
				err = errors.Join(err, w.Flush(t.Context()))
			} else {
				err = errors.Join(err, c.Close())
			}

			text := fmt.Sprint(err)
			if !errors.As(err, new(*OutcomeUnknownError)) || !strings.Contains(text, `"a"`) || !strings.Contains(text, `"b"`) {
				t.Errorf("%s: %v", end, err)
			}
		})
	}
}
