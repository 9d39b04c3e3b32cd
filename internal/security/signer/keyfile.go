package signer

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// KeyFileName is the file of a data directory that has the node's keys.
	KeyFileName = "signing-key"
	// maxKeys bounds the keys in a file. One is enough, and two while it is replaced; older ones serve to go on after a restore.
	maxKeys      = 64
	maxFileBytes = 32 << 10

	groupWrites = 0o020
	othersUse   = 0o007
)

// KeyFileError says in one line what is wrong with a file.
type KeyFileError struct {
	File    string
	Problem string
}

func (e *KeyFileError) Error() string { return e.File + " " + e.Problem }

// ReadKeyFile returns the keys in a file, of which there is at least one. A byte-order mark, and white space around a key, mean nothing. The
// error is an *Error.
func ReadKeyFile(fsys vfs.FS, name string) ([]*sign.Key, error) {
	return read(fsys, name, groupWrites|othersUse) // a group may read it, as secret stores mount it
}

func read(fsys vfs.FS, name string, refused fs.FileMode) ([]*sign.Key, error) {
	wrong := func(format string, args ...any) error { return &KeyFileError{name, fmt.Sprintf(format, args...)} }
	if strings.Contains(name, "PRIVATE+KEY+") {
		return nil, &KeyFileError{"the name of the file", "is a private key itself: put the key into a file of mode 0600, and name that"}
	}
	info, err := fsys.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, wrong("is not there")
	case err != nil:
		return nil, wrong("cannot be read: %v", keyFileReason(err))
	case info.IsDir:
		return nil, wrong("is a directory")
	case info.Perm&refused != 0:
		return nil, wrong("holds a private key that others can read or change (mode %04o): chmod 600 it, and give the ledger a new key if "+
			"they may have read it", info.Perm)
	}
	b, err := vfs.ReadFile(fsys, name, maxFileBytes)
	switch {
	case errors.Is(err, vfs.ErrTooLarge):
		return nil, wrong("is too large to hold a key")
	case err != nil:
		return nil, wrong("cannot be read: %v", keyFileReason(err))
	}
	if text := string(b); strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return nil, wrong("begins like a text in UTF-16: save it as UTF-8")
	}
	var keys []*sign.Key
	for line := range strings.Lines(strings.TrimPrefix(string(b), "\ufeff")) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		key, err := sign.ParseKey(line)
		switch {
		case err != nil && sign.IsVerifier(line):
			return nil, wrong("holds a public key; the private one, which signs, begins with PRIVATE+KEY+")
		case err != nil:
			return nil, wrong("must hold a private key of a ledger, which is one line that begins with PRIVATE+KEY+, and nothing else")
		case len(keys) == maxKeys:
			return nil, wrong("holds more than %d keys", maxKeys)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, wrong("is empty, and must hold a private key")
	}
	return keys, nil
}

// keyFileReason is an error without the path, which is said already.
func keyFileReason(err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err
	}
	return err
}

// ReadOwnKeyFile returns the keys that a node keeps in its data directory; none where it has no file for them. A mode that Tighten mends is
// no error. The error is an *Error.
func ReadOwnKeyFile(fsys vfs.FS, dir string) ([]*sign.Key, error) {
	name := path.Join(dir, KeyFileName)
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return read(fsys, name, othersUse)
}

// RestrictKeyFile makes a node's own file private again when its group may write to it, as Kubernetes' fsGroup leaves a volume at each mount.
// A file that everybody could read stays as it is, and is refused. The error is an *Error.
func RestrictKeyFile(fsys vfs.FS, dir string, chmod func(string, fs.FileMode) error) (changed bool, err error) {
	name := path.Join(dir, KeyFileName)
	info, _ := fsys.Stat(name) // Own reports what is wrong
	if info.Perm&(groupWrites|othersUse) != groupWrites {
		return false, nil
	}
	if err := chmod(name, 0o600); err != nil {
		return false, &KeyFileError{name, fmt.Sprintf("holds a private key that its group can change (mode %04o), and chmod 600 fails: %v; "+
			"give it to the node's user", info.Perm, keyFileReason(err))}
	}
	return true, nil
}

// AddToKeyFile puts a key behind those that a node has in its data directory. Two calls for one directory must not run at once.
func AddToKeyFile(fsys vfs.FS, dir string, key *sign.Key) error {
	keys, err := ReadOwnKeyFile(fsys, dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(keys, func(k *sign.Key) bool { return k.Secret() == key.Secret() }) {
		return nil
	}
	return WriteKeyFile(fsys, dir, KeyFileName, append(keys, key)...)
}

// WriteKeyFile makes a file that holds these keys, in place of one that is there. Where they are too many, the first ones are left out.
func WriteKeyFile(fsys vfs.FS, dir, name string, keys ...*sign.Key) error {
	var text strings.Builder
	for _, k := range keys[max(0, len(keys)-maxKeys):] {
		text.WriteString(k.Secret() + "\n")
	}
	if err := vfs.WriteFileAtomic(fsys, dir, name, []byte(text.String())); err != nil {
		return &KeyFileError{path.Join(dir, name), fmt.Sprintf("cannot be written: %v", keyFileReason(err))}
	}
	return nil
}
