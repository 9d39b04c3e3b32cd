package vfs_test

import (
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
	"pgregory.net/rapid"
)

// listing returns a directory's names and file contents as one string.
func listing(t *rapid.T, m *vfs.Mem, dir string) string {
	names, err := m.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	var s string
	for _, name := range names {
		data, err := vfs.ReadFile(m, dir+"/"+name, 100)
		if err != nil {
			t.Fatal(err)
		}
		s += fmt.Sprintf("%s=%s ", name, data)
	}
	return s
}

// After a crash, a directory is in a state that it had at some point since its last SyncDir.
// KeepNone and KeepAll give the first and last.
func TestCrashDirectory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := vfs.NewMem()
		if err := m.MkdirAll("d"); err != nil {
			t.Fatal(err)
		}
		next := 0
		history := []string{""}
		name := rapid.SampledFrom([]string{"d/a", "d/b", "d/c"})
		t.Repeat(map[string]func(*rapid.T){
			"create": func(t *rapid.T) {
				f, err := m.Create(name.Draw(t, "name"))
				if err != nil {
					return
				}
				next++
				if _, err := f.WriteAt(fmt.Appendf(nil, "%d", next), 0); err != nil {
					t.Fatal(err)
				}
				if err := f.Sync(); err != nil { // the content is durable, but the name is not
					t.Fatal(err)
				}
			},
			// may not exist
			"remove": func(t *rapid.T) { _ = m.Remove(name.Draw(t, "name")) },
			// may not exist
			"rename": func(t *rapid.T) { _ = m.Rename(name.Draw(t, "old"), name.Draw(t, "new")) },
			"link":   func(t *rapid.T) { _ = m.Link(name.Draw(t, "old"), name.Draw(t, "new")) },
			"sync": func(t *rapid.T) {
				if err := m.SyncDir("d"); err != nil {
					t.Fatal(err)
				}
				history = history[:0]
			},
			"": func(t *rapid.T) {
				history = append(history, listing(t, m, "d"))
				if got := listing(t, crashKeepNone(m), "d"); got != history[0] {
					t.Fatalf("none: %q, want %q", got, history[0])
				}
				if got := listing(t, crashKeepAll(m), "d"); got != history[len(history)-1] {
					t.Fatalf("all: %q, want %q", got, history[len(history)-1])
				}
				if got := listing(t, crashKeepRandom(m, rapid.Uint64().Draw(t, "seed")), "d"); !slices.Contains(history, got) {
					t.Fatalf("random: %q was never so; it was %q", got, history)
				}
			},
		})
	})
}

// A file moved between directories may appear twice after a crash, but is never lost.
func TestCrashMove(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := vfs.NewMem()
		dirs := []string{"a", "b", "c"}
		files := []string{"1", "2", "3"}
		for _, dir := range dirs {
			if err := m.MkdirAll(dir); err != nil {
				t.Fatal(err)
			}
		}
		where := map[string]string{}
		for _, file := range files {
			f, err := m.Create("a/" + file)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.WriteAt([]byte(file), 0); err != nil {
				t.Fatal(err)
			}
			if err := f.Sync(); err != nil {
				t.Fatal(err)
			}
			where[file] = "a"
		}
		if err := m.SyncDir("a"); err != nil {
			t.Fatal(err)
		}
		t.Repeat(map[string]func(*rapid.T){
			"move": func(t *rapid.T) {
				file := rapid.SampledFrom(files).Draw(t, "file")
				to := rapid.SampledFrom(dirs).Draw(t, "to")
				if err := m.Rename(where[file]+"/"+file, to+"/"+file); err != nil {
					t.Fatal(err)
				}
				where[file] = to
			},
			"sync": func(t *rapid.T) {
				if err := m.SyncDir(rapid.SampledFrom(dirs).Draw(t, "dir")); err != nil {
					t.Fatal(err)
				}
			},
			"": func(t *rapid.T) {
				for _, clone := range []*vfs.Mem{crashKeepNone(m), crashKeepAll(m), crashKeepRandom(m, rapid.Uint64().Draw(t, "seed"))} {
					for _, file := range files {
						found := 0
						for _, dir := range dirs {
							if data, err := vfs.ReadFile(clone, dir+"/"+file, 10); err == nil && string(data) == file {
								found++
							}
						}
						if found == 0 {
							t.Fatalf("file %s is nowhere", file)
						}
					}
				}
			},
		})
	})
}

func TestRenameUndone(t *testing.T) {
	m := vfs.NewMem()
	for _, name := range []string{"old", "new"} {
		testkit.NoError(t, create(t, m, name, []byte(name)).Sync())
	}
	testkit.NoError(t, m.SyncDir("/"))
	testkit.NoError(t, m.Rename("new", "old"))
	if got := content(t, crashKeepNone(m), "old"); string(got) != "old" {
		t.Errorf("a rename survived without SyncDir: %q", got)
	}
	seen := map[string]bool{}
	for seed := range uint64(50) {
		seen[string(content(t, crashKeepRandom(m, seed), "old"))] = true
	}
	if !seen["old"] || !seen["new"] {
		t.Errorf("random crashes produced only %v", seen)
	}
	testkit.NoError(t, m.SyncDir("/"))
	clone := crashKeepNone(m)
	if got := content(t, clone, "old"); string(got) != "new" {
		t.Errorf("a rename with SyncDir is gone: %q", got)
	}
	_, err := clone.Stat("new")
	wantError(t, "Stat of the old name", err, fs.ErrNotExist)
}

func TestFileWithoutNameIsGone(t *testing.T) {
	m := vfs.NewMem()
	testkit.NoError(t, create(t, m, "f", []byte("synced")).Sync())
	_, err := crashKeepNone(m).Stat("f")
	wantError(t, "Stat of a file that no SyncDir named", err, fs.ErrNotExist)
	testkit.NoError(t, m.SyncDir("/"))
	testkit.NoError(t, m.Remove("f"))
	if got := content(t, crashKeepNone(m), "f"); string(got) != "synced" {
		t.Errorf("a removal without SyncDir leaves %q", got)
	}
}
