package signer_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// dirAtLevel returns a file system with the data directory "d".
func dirAtLevel(t *testing.T, level uint16) *vfs.Mem {
	mem := vfs.NewMem()
	testkit.NoError(t, mem.MkdirAll("d"))
	id := identity.Record{Format: identity.FormatOf(level), NodeID: 1, Instance: 1, ClusterID: strings.Repeat("1", 32)}
	testkit.NoError(t, id.Write(mem, "d"))
	return mem
}

// wrappingOptions returns options with one master key for each letter in masters.
func wrappingOptions(t *testing.T, fsys vfs.FS, masters string) signer.KeyFileOptions {
	var text string
	for _, letter := range masters {
		text += strings.Repeat(string(letter), 43) + "\n"
	}
	keys, err := subject.ParseMasterKeys([]byte(text))
	if masters != "" {
		testkit.NoError(t, err)
	}
	return signer.KeyFileOptions{FS: fsys, Dir: "d", Wrap: true, Master: func() *subject.MasterKeys { return keys }}
}

func wrappingFiles(t *testing.T, fsys vfs.FS, masters string) *signer.KeyFiles {
	return signer.NewKeyFiles(wrappingOptions(t, fsys, masters))
}

func fileText(fsys vfs.FS, name string) string {
	b, _ := vfs.ReadFile(fsys, name, 1<<20)
	return string(b)
}

func wantKeys(t *testing.T, files *signer.KeyFiles, want ...*sign.Key) {
	t.Helper()
	if got, err := files.Load(); err != nil || !slices.Equal(verifiers(got), verifiers(want)) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

// TestWrappedKeysAreNeverWrittenInPlaintext examines the disk at every step, and after a crash there.
func TestWrappedKeysAreNeverWrittenInPlaintext(t *testing.T) {
	mem, a, b := dirAtLevel(t, identity.Floor), newKey(t, 1), newKey(t, 2)
	rnd := rand.New(rand.NewPCG(1, 2))
	var disks []*vfs.Mem
	watched := vfs.NewInject(mem, vfs.OnOp(func(vfs.Op) {
		if strings.Contains(fileText(mem, "d/signing-key")+fileText(mem, "d/signing-key.tmp"), "PRIVATE") {
			t.Error("a key is in plaintext")
		}
		disks = append(disks, mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rnd}))
	}))
	if wrappingFiles(t, watched, "").Add(a) == nil {
		t.Error("a key was added without a master key")
	}
	testkit.NoError(t, wrappingFiles(t, watched, "A").Add(a))
	disks = nil
	testkit.NoError(t, wrappingFiles(t, watched, "EA").Add(b))
	for _, disk := range disks {
		if keys, err := wrappingFiles(t, disk, "EA").Load(); err != nil || len(keys) == 0 {
			t.Errorf("after a crash: %v, %v", keys, err)
		}
	}
	wantKeys(t, wrappingFiles(t, mem, "E"), a, b)
	wantKeys(t, wrappingFiles(t, mem, "A"))
}

func TestKeysAreNotWrappedBelowTheFloor(t *testing.T) {
	mem, key := dirAtLevel(t, identity.Floor-1), newKey(t, 1)
	testkit.NoError(t, wrappingFiles(t, mem, "A").Add(key))
	if fileText(mem, "d/signing-key") != key.Secret()+"\n" {
		t.Error("the file is not in the form that older versions read")
	}
}

func TestLockedKeysAreKept(t *testing.T) {
	mem, a, b := dirAtLevel(t, identity.Floor), newKey(t, 1), newKey(t, 2)
	testkit.NoError(t, wrappingFiles(t, mem, "A").Add(a))
	wrong := wrappingFiles(t, mem, "E")
	testkit.NoError(t, wrong.Add(a))
	testkit.NoError(t, wrong.Add(b))
	wantKeys(t, wrappingFiles(t, mem, "A"), a)

	testkit.NoError(t, wrappingFiles(t, mem, "AE").Add(a))
	if lines := strings.Count(fileText(mem, "d/signing-key"), "\n"); lines != 2 {
		t.Errorf("with both master keys, the file has %d lines", lines)
	}
	wantKeys(t, wrappingFiles(t, mem, "A"), a, b)
}

func TestWrappedKeyIsBoundToItsVerifier(t *testing.T) {
	mem, a, b := dirAtLevel(t, identity.Floor), newKey(t, 1), newKey(t, 2)
	testkit.NoError(t, wrappingFiles(t, mem, "A").Add(a))
	text := fileText(mem, "d/signing-key")
	forged := strings.Replace(text, a.Verifier(), b.Verifier(), 1)
	testkit.NoError(t, vfs.WriteFileAtomic(mem, "d", "supplied", []byte(text+forged)))
	o := wrappingOptions(t, mem, "A")
	o.Dir, o.Supplied = "absent", "d/supplied"
	wantKeys(t, signer.NewKeyFiles(o), a)
}

func TestNothingIsWrappedWithoutFirstMasterKey(t *testing.T) {
	mem, a, b := dirAtLevel(t, identity.Floor), newKey(t, 1), newKey(t, 2)
	testkit.NoError(t, wrappingFiles(t, mem, "A").Add(a))
	before := fileText(mem, "d/signing-key")
	o := wrappingOptions(t, mem, "EA")
	master := o.Master().AsPartial(nil, false)
	o.Master = func() *subject.MasterKeys { return master }
	files := signer.NewKeyFiles(o)
	wantKeys(t, files, a)
	testkit.NoError(t, files.Add(a))
	if files.Add(b) == nil || fileText(mem, "d/signing-key") != before {
		t.Error("a key was wrapped with a later master key")
	}

	master = master.AsPartial(nil, true)
	testkit.NoError(t, files.Add(b))
	wantKeys(t, wrappingFiles(t, mem, "E"), a, b)
}
