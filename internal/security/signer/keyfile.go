package signer

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// KeyFileName is the name of the node's own key file in the data directory.
	KeyFileName = "signing-key"
	// maxKeys limits the keys in a file. A ledger needs one, or two during rotation. Older keys are
	// kept so that signing can resume after a restore.
	maxKeys      = 64
	maxFileBytes = 32 << 10

	groupWriteBit = 0o020
	otherBits     = 0o007
)

// A KeyFileError describes a problem with a key file in one line.
type KeyFileError struct {
	File    string
	Problem string
}

func (e *KeyFileError) Error() string { return e.File + " " + e.Problem }

// ReadKeyFile returns the keys in a file, which must hold at least one. It ignores white space
// around keys. Errors are of type *KeyFileError.
func ReadKeyFile(fsys vfs.FS, name string) ([]*sign.Key, error) {
	return readKeys(fsys, name, groupWriteBit|otherBits) // secret stores mount files group-readable
}

func readKeys(fsys vfs.FS, name string, forbidden fs.FileMode) ([]*sign.Key, error) {
	fileError := func(format string, args ...any) error { return &KeyFileError{name, fmt.Sprintf(format, args...)} }
	if strings.Contains(name, "PRIVATE+KEY+") {
		return nil, &KeyFileError{"the file name", "is itself a private key: save the key in a file with mode 0600 and pass that file's path"}
	}
	info, err := fsys.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fileError("does not exist")
	case err != nil:
		return nil, fileError("cannot be read: %v", keyFileReason(err))
	case info.IsDir:
		return nil, fileError("is a directory")
	case info.Perm&forbidden != 0:
		return nil, fileError("holds a private key that others can read or change (mode %04o): run chmod 600 on it, "+
			"and replace the signing key if it may have been read", info.Perm)
	}
	b, err := vfs.ReadFile(fsys, name, maxFileBytes)
	switch {
	case errors.Is(err, vfs.ErrTooLarge):
		return nil, fileError("is too large to hold a key")
	case err != nil:
		return nil, fileError("cannot be read: %v", keyFileReason(err))
	}
	var keys []*sign.Key
	for line := range strings.Lines(plaintext.Decode(b)) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		key, err := sign.ParseKey(line)
		switch {
		case err != nil && sign.IsVerifier(line):
			return nil, fileError("holds a public key; expected a private key, which starts with PRIVATE+KEY+")
		case err != nil:
			return nil, fileError("must hold a private signing key, on one line that starts with PRIVATE+KEY+, and nothing else")
		case len(keys) == maxKeys:
			return nil, fileError("holds more than %d keys", maxKeys)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, fileError("is empty; expected a private key: restore the file, or remove it and create a new key with scribe signing keygen")
	}
	return keys, nil
}

// keyFileReason strips the path from err, because KeyFileError already names the file.
func keyFileReason(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}
	return err
}

// ReadOwnKeyFile returns the keys in the node's data directory, or none if the key file does not
// exist. It accepts a group-writable file, because RestrictKeyFile can correct that mode. Errors
// are of type *KeyFileError.
func ReadOwnKeyFile(fsys vfs.FS, dir string) ([]*sign.Key, error) {
	name := path.Join(dir, KeyFileName)
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return readKeys(fsys, name, otherBits)
}

// RestrictKeyFile resets the node's own key file to mode 0600 if it is group-writable, which
// Kubernetes' fsGroup causes on every mount. A world-accessible file is left unchanged, so reading
// it still fails. Errors are of type *KeyFileError.
func RestrictKeyFile(fsys vfs.FS, dir string, chmod func(string, fs.FileMode) error) (changed bool, err error) {
	name := path.Join(dir, KeyFileName)
	info, _ := fsys.Stat(name) // ReadOwnKeyFile reports any error
	if info.Perm&(groupWriteBit|otherBits) != groupWriteBit {
		return false, nil
	}
	if err := chmod(name, 0o600); err != nil {
		return false, &KeyFileError{name, fmt.Sprintf("holds a private key that its group can change (mode %04o), and chmod 600 failed: %v; "+
			"make the node's user its owner", info.Perm, keyFileReason(err))}
	}
	return true, nil
}

// AddToKeyFile durably appends a key to the key file in dir. It must not be called concurrently for
// the same directory.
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

// WriteKeyFile atomically creates or replaces a key file. If there are more than maxKeys keys, it
// drops the oldest.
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
