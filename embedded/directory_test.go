package embedded

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// digests returns the hash of each file below dir, and the zero hash for each directory.
func digests(t testing.TB, dir string) map[string][sha256.Size]byte {
	t.Helper()
	all := make(map[string][sha256.Size]byte)
	testkit.NoError(t, filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if all[name] = [sha256.Size]byte{}; err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(name)
		all[name] = sha256.Sum256(b)
		return err
	}))
	return all
}

// wantRejected checks that Open fails with the given text and leaves dir unchanged.
func wantRejected(t testing.TB, dir, text string, opts ...Option) {
	t.Helper()
	before := digests(t, dir)
	_, err := Open(dir, opts...)
	wantError(t, err, text)
	if !maps.Equal(before, digests(t, dir)) {
		t.Errorf("the directory was changed before the error %v", err)
	}
}

// openSmall is like mustOpen with small log files, which are quick to copy and hash.
func openSmall(t testing.TB, dir string, opts ...Option) *client.Client {
	t.Helper()
	c, err := open(disk, dir, opts, useSmallLogFiles)
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, c.Close()) })
	return c
}

func copyDir(t testing.TB, from string) string {
	t.Helper()
	to := t.TempDir()
	testkit.NoError(t, os.CopyFS(to, os.DirFS(from)))
	testkit.NoError(t, os.Chmod(filepath.Join(to, "signing-key"), 0o600))
	return to
}

func TestRejectedDirectories(t *testing.T) {
	original := t.TempDir()
	c := openSmall(t, original)
	put(t, c, "k", "v")
	_, err := c.Seal(t.Context())
	testkit.NoError(t, err)
	_, err = c.Tier(t.Context(), true)
	testkit.NoError(t, err)
	status, err := c.Status(t.Context())
	testkit.NoError(t, err)
	if _, err := Open(original); !errors.Is(err, ErrInUse) {
		t.Errorf("a directory in use: %v", err)
	}
	wantValue(t, c, "k", "v")
	testkit.NoError(t, c.Close())

	for _, tc := range []struct{ file, content, want string }{ // an empty content removes the file
		{"STORE", `{"store": "dir:archive"}`, "object store"},
		{"cold", "", "were evicted"},
		{"signing-key", "", "signing key is not in the file"},
		{"signing-key", "text", "must hold a private signing key"},
		{"IDENTITY", "", "no IDENTITY file"},
		{"IDENTITY", `{"format": 1000}`, "format 1000"},
		{"MANIFEST", "text", "MANIFEST"},
		{"wal", "", "log directory"},
		{"REBUILD", "text", "rebuilt"},
		{"FAILBACK", "text", "failed over"},
		{"LOCATION", `{"cluster_id": "` + status.ClusterID + `", "copy_of": "127.0.0.1:1"}`, "is a copy"},
	} {
		t.Run(tc.want, func(t *testing.T) {
			dir := copyDir(t, original)
			name := filepath.Join(dir, tc.file)
			testkit.NoError(t, os.RemoveAll(name))
			if tc.content != "" {
				testkit.NoError(t, os.WriteFile(name, []byte(tc.content), 0o600))
			}
			wantRejected(t, dir, tc.want)
		})
	}
	wantRejected(t, filepath.Join(original, "wal"), "part of the data directory")
	wantRejected(t, filepath.Join(original, "IDENTITY"), "not a directory")
}

func TestDirectoryWithoutLedger(t *testing.T) {
	dir := t.TempDir()
	testkit.NoError(t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	notes := filepath.Join(dir, "notes.txt")
	testkit.NoError(t, os.WriteFile(notes, []byte("mine"), 0o600))
	wantRejected(t, dir, "notes.txt")
	wantRejected(t, dir, "invalid verifier key", WithVerifiers(""))
	wantRejected(t, dir, "at least one", WithVerifiers())
	wantRejected(t, dir, "needs a file name", WithStateFile(""))
	wantRejected(t, dir, "notes.txt", WithStateFile(notes))
	_, err := Open("")
	wantError(t, err, "needs a directory")

	testkit.NoError(t, os.Remove(notes))
	openSmall(t, dir)
}

func TestPinsDetectOtherLedgers(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	state := WithStateFile(filepath.Join(t.TempDir(), "ledger.trust"))
	testkit.NoError(t, openSmall(t, other).Close())
	c := openSmall(t, dir, state)
	key := WithVerifiers(c.Verifiers()...)
	testkit.NoError(t, c.Close())
	older := copyDir(t, dir)
	c = openSmall(t, dir, state, key)
	put(t, c, "k", "v")
	testkit.NoError(t, c.Close()) // pins the write, which no read has covered

	if _, err := open(disk, older, []Option{state}, useSmallLogFiles); !errors.As(err, new(*client.RollbackError)) {
		t.Errorf("an older copy: %v", err)
	}
	for _, pin := range []Option{state, key} {
		_, err := open(disk, other, []Option{pin}, useSmallLogFiles)
		if wantError(t, err, "delete the trust file"); !client.Refused(err) {
			t.Errorf("another ledger: %v", err)
		}
		wantRejected(t, t.TempDir(), "holds no ledger", pin)
	}
	wantValue(t, openSmall(t, dir, state), "k", "v")
}

func TestProtectedLedger(t *testing.T) {
	dir, admin, reader := t.TempDir(), client.DrawSecret(), client.DrawSecret()
	c := openSmall(t, dir)
	_, err := c.AddKey(t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}, Secret: admin})
	testkit.NoError(t, err)
	testkit.NoError(t, c.Close())

	wantRejected(t, dir, "WithAccessKey")
	if _, err := open(disk, dir, []Option{WithAccessKey(reader)}, useSmallLogFiles); !client.IsCode(err, client.CodeUnauthenticated) {
		t.Errorf("an unknown key: %v", err)
	}
	c = openSmall(t, dir, WithAccessKey(admin))
	if receipt := put(t, c, "k", "v"); receipt.Principal != "root" {
		t.Errorf("the writer is %q", receipt.Principal)
	}
	_, err = c.AddKey(t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: "app", Role: "reader"}, Secret: reader})
	testkit.NoError(t, err)
	testkit.NoError(t, c.Close())

	c = openSmall(t, dir, WithAccessKey(reader))
	wantValue(t, c, "k", "v")
	if _, err := c.Put(t.Context(), "k", nil, client.PutOptions{}); !client.IsCode(err, client.CodeForbidden) {
		t.Errorf("a reader's write: %v", err)
	}
}
