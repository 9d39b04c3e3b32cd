package masterkey

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func keyText(fill byte) string {
	return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{fill}, keyBytes))
}

// isFirstKey reports whether keyText(fill) is the first of keys.
func isFirstKey(keys *subject.MasterKeys, fill byte) bool {
	want, _ := subject.ParseMasterKeys([]byte(keyText(fill)))
	_, isFirst := keys.Unwrap("test", "", want.Wrap("test", "", []byte("x")))
	return isFirst
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func identity(_ context.Context, ciphertext []byte) ([]byte, error) { return ciphertext, nil }

func TestOpenRejectsInvalidSource(t *testing.T) {
	file := filepath.Join(t.TempDir(), "master.key")
	for text, want := range map[string]string{
		"":                                  "it has no key",
		"aws-kms:":                          "line 1: expected a ciphertext",
		"# comment\naws-kms:!":              "line 2: expected a ciphertext",
		"aws-kms:AAAA\nAAAA":                "line 2 has 3 bytes",
		strings.Repeat("#", maxTextBytes+1): "has more than",
	} {
		testkit.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		_, err := Open(Options{File: file, DecryptKMS: identity})
		wantError(t, err, want)
	}
	testkit.NoError(t, os.WriteFile(file, []byte("aws-kms:AAAA"), 0o600))
	_, err := Open(Options{File: file})
	wantError(t, err, "does not include the AWS SDK")
	_, err = Open(Options{Command: []string{file + ".absent"}})
	wantError(t, err, "cannot be run")
	wantError(t, decryptKeys(t.Context(), "aws-kms:AAAA", identity).err, "has returned 3 bytes")
}

// TestOutage runs on a fake clock. A wrapped line holds the key itself.
func TestOutage(t *testing.T) {
	file := filepath.Join(t.TempDir(), "master.key")
	write := func(text string) { testkit.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	write(kmsPrefix + keyText(1))
	synctest.Test(t, func(t *testing.T) {
		var isUp atomic.Bool
		s, err := Open(Options{File: file, DecryptKMS: func(ctx context.Context, ciphertext []byte) ([]byte, error) {
			if !isUp.Load() {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return ciphertext, nil
		}})
		testkit.NoError(t, err)
		defer s.Close()
		began := time.Now()
		s.Await(t.Context())
		s.Await(t.Context())
		if waited := time.Since(began); waited != defaultWait || s.Keys() != nil {
			t.Errorf("after %v, the keys are %v", waited, s.Keys())
		}
		wantError(t, s.Problem(), "has not responded yet")
		time.Sleep(Timeout)
		wantError(t, s.Problem(), "no response within 20s")

		isUp.Store(true)
		<-s.Loaded()
		synctest.Wait()
		if s.Problem() != nil || !isFirstKey(s.Keys(), 1) {
			t.Errorf("after the outage: %v", s.Problem())
		}

		isUp.Store(false)
		write(kmsPrefix + keyText(2))
		testkit.NoError(t, s.Reload())
		s.Await(t.Context())
		wantError(t, s.Problem(), "the previous ones stay in use")
		write("invalid!")
		if s.Reload() == nil || !isFirstKey(s.Keys(), 1) {
			t.Error("a failed reload has replaced the keys")
		}

		// The load that is still being retried must not replace a newer one.
		write(keyText(3))
		testkit.NoError(t, s.Reload())
		isUp.Store(true)
		time.Sleep(time.Hour)
		if s.Problem() != nil || !isFirstKey(s.Keys(), 3) {
			t.Errorf("an older load has won: %v", s.Problem())
		}
	})
}

func TestCommandErrorsHaveNoKey(t *testing.T) {
	key := keyText(7)
	for script, want := range map[string]string{
		`echo $0; echo denied >&2; exit 3`:                   "exit status 3: denied",
		`set -x; echo $0; false`:                             "echo [redacted]",
		`printf '%1000s' denied: >&2; echo " $0" >&2; false`: "denied:",
		`echo $0; head -c 70000 /dev/zero`:                   "has printed more than",
		`echo "key: $0"`:                                     "the output of sh: line 1 is not base64",
		`true`:                                               "it has no key",
	} {
		s, err := Open(Options{Command: []string{"sh", "-c", script, key}})
		testkit.NoError(t, err)
		err = s.fetch(t.Context(), "").err
		wantError(t, err, want)
		if err != nil && strings.Contains(err.Error(), key[:8]) {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestForbiddenProgramGetsHint(t *testing.T) {
	for script, wantsHint := range map[string]bool{
		`echo "sh: 2: vault: Operation not permitted" >&2; exit 126`: true,
		`echo "sh: 2: vault: Permission denied" >&2; exit 126`:       false,
		`echo "decryption is not permitted" >&2; exit 2`:             false,
	} {
		_, err := runCommand(t.Context(), []string{"sh", "-c", script})
		if err == nil || strings.Contains(err.Error(), "CapabilityBoundingSet=CAP_IPC_LOCK") != wantsHint {
			t.Errorf("%s: %v", script, err)
		}
	}

	for errno, want := range map[syscall.Errno]bool{syscall.EPERM: true, syscall.EACCES: false} {
		err := &os.PathError{Op: "fork/exec", Path: "vault", Err: errno}
		if isExecForbidden(err, nil) != want {
			t.Errorf("%v: want %v", err, want)
		}
	}
}

func TestCancellationKillsChildren(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	_, err := runCommand(t.Context(), []string{"mkfifo", pipe})
	testkit.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := runCommand(ctx, []string{"sh", "-c", `sleep 1000 > "$0" & wait`, pipe})
		ended <- err
	}()
	child, err := os.Open(pipe) // returns once the child has opened the pipe
	testkit.NoError(t, err)
	defer child.Close()
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	child.Read(make([]byte, 1)) // returns once the child has ended
}

func TestPlainKeyFileMustBePrivate(t *testing.T) {
	plain, wrapped := keyText(1)+"\n", kmsPrefix+keyText(2)+"\n"
	for _, tc := range []struct {
		text       string
		mode       os.FileMode
		isAccepted bool
	}{
		{plain, 0o600, true}, {plain, 0o440, true}, {wrapped, 0o644, true},
		{plain, 0o644, false}, {plain, 0o660, false}, {wrapped + plain, 0o644, false},
	} {
		file := filepath.Join(t.TempDir(), "master.key")
		if err := errors.Join(os.WriteFile(file, []byte(tc.text), 0o600), os.Chmod(file, tc.mode)); err != nil {
			t.Fatal(err)
		}
		_, err := Open(Options{File: file, DecryptKMS: identity})
		if !tc.isAccepted {
			wantError(t, err, "chmod 600")
		} else if err != nil {
			t.Errorf("mode %04o: %v", tc.mode, err)
		}
	}
}
