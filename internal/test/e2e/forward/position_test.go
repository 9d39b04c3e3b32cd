package forward

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// forwardAll lets a forwarder deliver the keys that are written, and stops it.
func (l *ledger) forwardAll(r *receiver, want ...string) {
	l.T.Helper()
	forwarder := l.startForwarder(r)
	r.wantKeys(want...)
	forwarder.Stop()
}

func TestBadInputLosesNothing(t *testing.T) {
	t.Parallel()
	l, other, r := startLedger(t), startLedger(t), startReceiver(t)
	l.put(1, "acme/1")
	l.forwardAll(r, "acme/1")
	l.put(1, "acme/2")
	saved := readFile(t, l.position)

	other.put(1, numberedKeys("acme/", 10)...)
	l.Add("narrow", "--role", "reader", "--prefix", "acme/eu/")
	l.Add("stranger", "--role", "reader", "--prefix", "other/")
	file := func(name, text string) string {
		name = filepath.Join(l.Dir, name)
		writeFile(t, name, text)
		return name
	}
	onOtherLedger := []string{"--endpoint", other.node.URL(""), "--access-key-file", other.File("siem")}

	for _, c := range []struct {
		flags  []string
		status int
		text   string
	}{
		{[]string{"--position", file("empty", "")}, 1, "not a valid position file: it is empty"},
		{[]string{"--position", file("cut", saved[:len(saved)/2])}, 1, "not a valid position file: it is damaged"},
		{[]string{"--position", file("newer", strings.Replace(saved, `"version":1`, `"version":2`, 1)), "--detailed-exit-codes"}, 9, "upgrade scribe"},
		{[]string{"--position", l.File("alice")}, 1, "another kind of file"},
		{[]string{"--position", filepath.Join(l.Dir, "missing", "position")}, 1, "no such file or directory"},
		{[]string{"--position", filepath.Join(l.Dir, "new"), "--after", "1-0123456789abcdef"}, 1, "no entry at --after 1-0123456789abcdef"},
		{[]string{"--after", "1"}, 2, "expected an entry's seq"},
		{[]string{"--state", l.position}, 2, "different files"},
		{[]string{"--subject-values"}, 1, `is for the keys under "acme/" without --subject-values`},
		{[]string{"--prefix", "acme/eu/"}, 1, `select the keys under "acme/eu/"`},
		{[]string{"--access-key-file", l.File("narrow")}, 1, `select the keys under "acme/eu/"`},
		{[]string{"--access-key-file", l.File("stranger")}, 1, `can read no key under "acme/"`},
		{[]string{"--to", "127.0.0.1:4195"}, 2, "expected an http:// or https:// URL"},
		{[]string{"--to", "http://127.0.0.1:65536"}, 2, "the port exceeds"},
		{[]string{"--to-timeout", "0s"}, 2, "--to-timeout must be positive"},
		{[]string{"--skip", "1"}, 2, "expected an entry's seq"},
		{[]string{"--to="}, 2, "--to is empty"},
		{[]string{"--to-ca-file", l.verifier}, 1, "--to-ca-file"},
		{[]string{"--header-file", l.File("alice")}, 1, "line 1 is not a header"},
		{[]string{"--metrics", "9102"}, 2, "not an address with a port"},
		{onOtherLedger, 5, "scribe: forward: "},
	} {
		forwarder := l.startForwarder(r, c.flags...)
		wantExit(t, forwarder, c.status, c.text)
		if strings.Contains(forwarder.Log.String(), l.Secret("alice")) {
			t.Errorf("%q prints an access key", c.flags)
		}
	}
	wantExit(t, other.startForwarder(r, "--position", l.position), 1, "is from the ledger scribe/")

	if got := readFile(t, l.position); got != saved {
		t.Errorf("the position has changed from %s to %s", saved, got)
	}

	// The same keys with another access key are the same selection, also in a file that Notepad has saved.
	writeFile(t, l.position, "\ufeff"+strings.ReplaceAll(saved, "\n", "\r\n"))
	l.startForwarder(r, "--access-key-file", l.File("alice"))
	r.wantKeys("acme/1", "acme/2")
	wantExit(t, l.startForwarder(r), 1, "another process is using the position file")
}

func TestAfterAppliesOnlyWithoutFile(t *testing.T) {
	t.Parallel()
	l, first, second := startLedger(t), startReceiver(t), startReceiver(t)
	l.put(1, "acme/1", "acme/2")
	l.forwardAll(first, "acme/1", "acme/2")
	testkit.NoError(t, os.Remove(l.position))
	after := first.received()[0].Get("id").String()

	forwarder := l.startForwarder(second, "--after", after)
	second.wantKeys("acme/2")
	forwarder.Stop()

	l.put(1, "acme/3")
	l.startForwarder(second, "--after", after).AwaitLine("--after has no effect")
	second.wantKeys("acme/2", "acme/3")
}

func TestUnsavedPositionStopsForwarder(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	const message, remedy = "cannot save the position", "make that directory writable"

	// A directory with the draft's name fails every save, also for root.
	obstacle := l.position + ".tmp"
	block := func() { testkit.NoError(t, os.MkdirAll(filepath.Join(obstacle, "child"), 0o700)) }
	l.put(1, "acme/1")
	block()
	wantExit(t, l.startForwarder(r), 1, message, remedy)

	testkit.NoError(t, os.RemoveAll(obstacle))
	forwarder := l.startForwarder(r)
	r.wantKeys("acme/1")
	awaitMetric(t, forwarder, "scribe_forward_lines_total", isPositive)
	awaitMetric(t, forwarder, "scribe_forward_delay_seconds", isZero)
	block()
	l.put(1, "acme/2")
	wantExit(t, forwarder, 1, message, remedy)

	// A supervisor's restart does not repeat the batch until the cause is gone.
	wantExit(t, l.startForwarder(r), 1, message, remedy)
	r.wantKeys("acme/1", "acme/2")
	testkit.NoError(t, os.RemoveAll(obstacle))
	l.startForwarder(r)
	r.wantKeys("acme/1", "acme/2", "acme/2")
}
