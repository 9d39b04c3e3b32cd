package signer_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

func newKey(t testing.TB, seed byte) *sign.Key {
	t.Helper()
	k, err := sign.NewKey("example.com/ledger", rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func verifiers(keys []*sign.Key) (out []string) {
	for _, k := range keys {
		out = append(out, k.Verifier())
	}
	return out
}

// TestReadKeyFile checks that white space and byte-order marks are ignored, and that errors name
// the file and the cause on one line without revealing the contents.
func TestReadKeyFile(t *testing.T) {
	a, b := newKey(t, 1), newKey(t, 2)
	secret := a.Secret()[strings.LastIndexByte(a.Secret(), '+')+1:]
	dir := t.TempDir()
	write := func(text string, mode os.FileMode) string {
		t.Helper()
		name := filepath.Join(dir, "key")
		if err := errors.Join(os.RemoveAll(name), os.WriteFile(name, []byte(text), 0o600), os.Chmod(name, mode)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	for name, c := range map[string]struct {
		text string
		mode os.FileMode
		want []string
	}{
		"canonical":                {a.Secret() + "\n", 0o600, []string{a.Verifier()}},
		"no trailing newline":      {a.Secret(), 0o400, []string{a.Verifier()}},
		"BOM and CRLF":             {"\ufeff" + a.Secret() + " \t\r\n\r\n", 0o600, []string{a.Verifier()}},
		"UTF-16":                   {"\xfe\xff\x00" + strings.Join(strings.Split(a.Secret()+"\r\n", ""), "\x00"), 0o600, []string{a.Verifier()}},
		"two keys, group-readable": {a.Secret() + "\n\n" + b.Secret() + "\n", 0o440, []string{a.Verifier(), b.Verifier()}},
	} {
		if keys, err := readKeyFile(vfs.NewOS(), write(c.text, c.mode)); err != nil || !slices.Equal(verifiers(keys), c.want) {
			t.Errorf("%s: %v, %v", name, keys, err)
		}
	}
	for wantErr, c := range map[string]struct {
		text string
		mode os.FileMode
	}{
		"others can read or change (mode 0644)": {a.Secret(), 0o644},
		"others can read or change (mode 0620)": {a.Secret(), 0o620},
		"holds a public key":                    {a.Verifier(), 0o600},
		"scribe signing keygen":                 {"", 0o600},
		"is empty":                              {" \n", 0o600},
		"is too large":                          {strings.Repeat(a.Secret()+"\n", 10000), 0o600},
		"holds more than 64 keys":               {strings.Repeat(a.Secret()+"\n", 65), 0o600},
		"must hold a private signing key":       {a.Secret() + secret, 0o600},
		"and nothing else":                      {"key: " + a.Secret(), 0o600},
	} {
		file := write(c.text, c.mode)
		_, err := readKeyFile(vfs.NewOS(), file)
		if err == nil || !strings.HasPrefix(err.Error(), file+" ") || !strings.Contains(err.Error(), wantErr) ||
			strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), secret[:8]) {
			t.Errorf("got %v, want error containing %q", err, wantErr)
		}
	}
	if _, err := readKeyFile(vfs.NewOS(), a.Secret()); err == nil || strings.Contains(err.Error(), secret[:8]) {
		t.Errorf("key passed as file name: %v", err)
	}
	for wantErr, file := range map[string]string{"is a directory": dir, "does not exist": filepath.Join(dir, "none"),
		"cannot be read": filepath.Join(write("", 0o600), "below")} {
		if _, err := readKeyFile(vfs.NewOS(), file); err == nil || err.Error()[:len(file)] != file || !strings.Contains(err.Error(), wantErr) {
			t.Errorf("got %v, want error containing %q", err, wantErr)
		}
	}
}

func readKeyFile(fsys vfs.FS, name string) ([]*sign.Key, error) {
	return signer.NewKeyFiles(signer.KeyFileOptions{FS: fsys, Dir: "absent", Supplied: name}).Load()
}

func readOwnKeys(fsys vfs.FS, dir string) ([]*sign.Key, error) {
	return signer.NewKeyFiles(signer.KeyFileOptions{FS: fsys, Dir: dir}).Load()
}

func addKey(fsys vfs.FS, dir string, key *sign.Key) error {
	return signer.NewKeyFiles(signer.KeyFileOptions{FS: fsys, Dir: dir}).Add(key)
}

// TestAddToKeyFile checks that added keys survive power loss at every step of a later addition.
func TestAddToKeyFile(t *testing.T) {
	mem := vfs.NewMem()
	if err := mem.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	if keys, err := readOwnKeys(mem, "d"); keys != nil || err != nil {
		t.Fatal(keys, err)
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	var all []string
	for i := range byte(66) {
		if i > 3 && i < 62 { // inject crashes only for the first keys and around the limit
			k := newKey(t, i)
			if err := addKey(mem, "d", k); err != nil {
				t.Fatal(err)
			}
			all = append(all, k.Verifier())
			continue
		}
		before := slices.Clone(all)
		var disks []*vfs.Mem
		watched := vfs.NewInject(mem, vfs.OnOp(func(op vfs.Op) {
			disks = append(disks, mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rnd}))
		}))
		k := newKey(t, i)
		if err := errors.Join(addKey(watched, "d", k), addKey(watched, "d", k)); err != nil {
			t.Fatal(err)
		}
		all = append(all, k.Verifier())
		all = all[max(0, len(all)-64):]
		for _, disk := range disks {
			if keys, err := readOwnKeys(disk, "d"); err != nil || !slices.Equal(verifiers(keys), before) && !slices.Equal(verifiers(keys), all) {
				t.Fatalf("key %d, after crash: %v, %v", i, keys, err)
			}
		}
		after := mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
		if keys, err := readOwnKeys(after, "d"); err != nil || !slices.Equal(verifiers(keys), all) {
			t.Fatalf("key %d: %v, %v", i, keys, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(newKey(f, 1).Secret() + "\r\n" + newKey(f, 2).Secret())
	f.Add("\ufeff" + newKey(f, 1).Verifier())
	f.Fuzz(func(t *testing.T, text string) {
		mem := vfs.NewMem()
		if err := errors.Join(mem.MkdirAll("d"), vfs.WriteFileAtomic(mem, "d", "k", []byte(text))); err != nil {
			t.Fatal(err)
		}
		keys, err := readKeyFile(mem, "d/k")
		if err != nil {
			return
		}
		for _, k := range keys {
			if err := addKey(mem, "d", k); err != nil {
				t.Fatal(err)
			}
		}
		if again, err := readOwnKeys(mem, "d"); err != nil || !slices.Equal(verifiers(again), verifiers(keys)) {
			t.Errorf("%v is read back as %v, %v", keys, again, err)
		}
	})
}
