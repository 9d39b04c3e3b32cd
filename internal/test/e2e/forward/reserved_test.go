package forward

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const otherReserved = "_ledger/"

// exportedKeys runs scribe export, and returns the keys of its lines.
func exportedKeys(k *e2e.Keyring, flags ...string) []string {
	k.T.Helper()
	out := k.MustRun(append([]string{"export"}, flags...)...)
	return fieldOf(gjson.Get(out, "..#.@this").Array(), "key")
}

func TestOwnRecordsAreThoseUnderTheActualPrefix(t *testing.T) {
	t.Parallel()
	node := e2e.Start(t, e2e.Options{})
	node.AwaitSigned()
	k := &e2e.Keyring{T: t, Dir: t.TempDir(), Nodes: []*e2e.Process{node}}
	l := &ledger{Keyring: k, node: node, verifier: filepath.Join(k.Dir, "ledger.pub")}
	l.saveVerifier()

	// wantCopies checks every command that copies entries.
	wantCopies := func(want []string, keyFlags []string, prefix ...string) {
		t.Helper()
		proofs := []string{"--verifier-key", l.verifier}
		verified := slices.Concat(prefix, keyFlags, proofs)
		backup := filepath.Join(t.TempDir(), "backup")
		l.MustRun("backup", backup)

		for _, args := range [][]string{
			slices.Concat(prefix, keyFlags),
			slices.Concat(prefix, keyFlags, []string{"--history"}),
			slices.Concat(prefix, []string{"--bucket", backup}),
			slices.Concat(prefix, proofs, []string{"--bucket", backup, "--history"}),
			slices.Concat(verified, []string{"--history"}),
			verified,
		} {
			if got := exportedKeys(k, args...); !slices.Equal(got, want) {
				t.Errorf("export %q has the keys %q, want %q", args, got, want)
			}
		}

		result := l.MustRun(append([]string{"export", "--json", "--parquet", t.TempDir()}, verified...)...)
		if got := gjson.Get(result, "records").Int(); int(got) != len(want) {
			t.Errorf("a Parquet export of %q has %d rows, want %d", prefix, got, len(want))
		}

		r := startReceiver(t)
		args := []string{"forward", "--to", r.URL, "--position", filepath.Join(t.TempDir(), "position"), "--endpoint", node.URL("")}
		forwarder := e2e.LaunchProgram(t, scribeCommand(append(args, verified...)...))
		r.wantKeys(want...)
		forwarder.Stop()
	}

	// A ledger without access keys records only the changes of its signing key.
	l.MustRun("put", "scribe/audit/login-1", "1")
	l.MustRun("signing", "rotate")
	l.MustRun("put", "orders/1", "1")
	wantCopies([]string{"scribe/audit/login-1", "orders/1"}, nil)

	l.Use(l.Add("alice", "--role", "admin", "--reserved-prefix", otherReserved))
	l.Add("limited", "--role", "reader", "--prefix", otherReserved, "--prefix", "orders/", "--prefix", "scribe/")
	l.MustRun("put", "scribe/audit/login-2", "1")

	application := []string{"scribe/audit/login-1", "orders/1", "scribe/audit/login-2"}
	asAdmin := []string{"--access-key-file", l.File("alice")}
	wantCopies(application, asAdmin)
	wantCopies(application, []string{"--access-key-file", l.File("limited")})
	wantCopies([]string{otherReserved + "keys/alice", otherReserved + "keys/limited"}, asAdmin, otherReserved+"keys/")
}

func TestRotationIsFoundUnderTheActualPrefix(t *testing.T) {
	t.Parallel()
	node := e2e.Start(t, e2e.Options{})
	node.AwaitSigned()
	k := &e2e.Keyring{T: t, Dir: t.TempDir(), Nodes: []*e2e.Process{node}}
	k.MustRun("signing", "rotate", "--overlap", "0s")
	k.Use(k.Add("alice", "--role", "admin", "--reserved-prefix", otherReserved))
	k.MustRun("signing", "rotate", "--overlap", "0s")

	k.MustRun("put", "a", "1")
	home := t.TempDir()
	env := []string{"XDG_CONFIG_HOME=" + home, "SCRIBE_ENDPOINT=" + node.URL(""), "SCRIBE_KEY_FROM=" + k.File("alice")}
	if code, _, stderr := e2e.Run(t, env, "scribe", "verify", "a"); code != 0 {
		t.Fatal(stderr)
	}

	files, err := filepath.Glob(filepath.Join(home, "scribe", "*", "*.rotations"))
	if err != nil || len(files) != 1 {
		t.Fatalf("got the files %q, %v", files, err)
	}
	if rotations := readFile(t, files[0]); strings.Count(rotations, `"exact":true`) != 2 {
		t.Errorf("got the rotations %s, want two exact ones", rotations)
	}
}

func TestFalseReservedPrefixHidesNothing(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	l.put(1, "acme/keys/1", "acme/2")

	for _, claimed := range []string{"acme/", "acme/eu/"} {
		proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: l.node.Addr})
		proxy.ModifyResponse = func(response *http.Response) error {
			if response.Request.URL.Path != "/v1/whoami" {
				return nil
			}
			body, err := io.ReadAll(response.Body)
			body = regexp.MustCompile(`"reserved_prefix":"[^"]*"`).ReplaceAll(body, []byte(`"reserved_prefix":"`+claimed+`"`))

			response.Header.Del("Content-Length")
			response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), -1
			return err
		}
		server := httptest.NewServer(proxy)
		defer server.Close()
		flags := []string{"--endpoint", server.URL, "--verifier-key", l.verifier}

		_, err := l.Scribe(append([]string{"export"}, flags...)...)
		if err == nil || !strings.Contains(err.Error(), "its reserved prefix is unknown") {
			t.Errorf("an export has believed the reserved prefix %s: %v", claimed, err)
		}

		// The proof of an access key's prefixes shows the true reserved prefix.
		got := exportedKeys(l.Keyring, append(flags, "--access-key-file", l.File("siem"))...)
		if want := []string{"acme/keys/1", "acme/2"}; !slices.Equal(got, want) {
			t.Errorf("with the false reserved prefix %s, an export has the keys %q, want %q", claimed, got, want)
		}
	}
}

func TestHistoryFromBeforeThePrefixWasReserved(t *testing.T) {
	t.Parallel()
	node := e2e.Start(t, e2e.Options{})
	k := &e2e.Keyring{T: t, Dir: t.TempDir(), Nodes: []*e2e.Process{node}}
	k.MustRun("put", otherReserved+"1", "v")
	k.MustRun("del", otherReserved+"1")
	keyFile := filepath.Join(k.Dir, "admin.key")
	k.MustRun("key", "add", "admin", "--role", "admin", "--to", keyFile, "--reserved-prefix", otherReserved)

	want := []string{otherReserved + "1", otherReserved + "1"}
	if got := exportedKeys(k, "--history", "--access-key-file", keyFile); !slices.Equal(got, want) {
		t.Errorf("the export has the keys %q, want %q", got, want)
	}

	out, err := scribeCommand("export", "--endpoint", node.URL("")).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "requires an access key") {
		t.Errorf("an export without an access key: %v: %s", err, out)
	}
}
