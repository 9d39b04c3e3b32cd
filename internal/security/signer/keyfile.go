package signer

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// KeyFileName is the name of the node's own key file in the data directory.
	KeyFileName = "signing-key"
	// maxKeys limits the keys in a file. A ledger needs one, or two during rotation. Older keys are
	// kept so that signing can resume after a restore.
	maxKeys      = 64
	maxFileBytes = 256 << 10 // fits several wrapped copies of each key

	// wrappedPrefix starts the line of a wrapped key. The verifier key and the ciphertext follow.
	wrappedPrefix = "WRAPPED+KEY+1"
	// wrapPurpose separates the key that wraps signing keys from other uses of the master key.
	wrapPurpose = "scribe-signing-key-v1"

	groupWriteBit = 0o020
	otherBits     = 0o007
)

// A KeyFileError describes a problem with a key file in one line.
type KeyFileError struct {
	File    string
	Problem string
	// IsSupplied indicates that the file is the operator's, and not the node's own.
	IsSupplied bool
}

func (e *KeyFileError) Error() string { return e.File + " " + e.Problem }

// A keyLine is one key in a key file.
type keyLine struct {
	text      string
	verifier  string
	key       *sign.Key // nil if the line is locked
	isWrapped bool
	isCurrent bool // wrapped with the first master key
}

// isLocked reports whether the line is wrapped, and no master key has opened it.
func (l keyLine) isLocked() bool { return l.key == nil }

func plainLine(key *sign.Key) keyLine {
	return keyLine{text: key.Secret(), verifier: key.Verifier(), key: key}
}

// wrappedLine returns a line that holds key, wrapped with the first master key. It prefers one of
// existing, so that an unchanged file is not written again.
func wrappedLine(key *sign.Key, master *subject.MasterKeys, existing []keyLine) keyLine {
	verifier := key.Verifier()
	for _, line := range existing {
		if line.isCurrent && line.verifier == verifier {
			return line
		}
	}
	ciphertext := base64.StdEncoding.EncodeToString(master.Wrap(wrapPurpose, verifier, []byte(key.Secret())))
	return keyLine{text: wrappedPrefix + " " + verifier + " " + ciphertext, verifier: verifier, key: key, isWrapped: true, isCurrent: true}
}

// parseKeyLine parses a line, and reports whether it is valid. master may be nil.
func parseKeyLine(text string, master *subject.MasterKeys) (keyLine, bool) {
	if key, err := sign.ParseKey(text); err == nil {
		return plainLine(key), true
	}
	fields := strings.Fields(text)
	if len(fields) != 3 || fields[0] != wrappedPrefix || !sign.IsVerifier(fields[1]) {
		return keyLine{}, false
	}
	line := keyLine{text: text, verifier: fields[1], isWrapped: true}
	ciphertext, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil || master == nil {
		return line, err == nil
	}
	secret, isFirst := master.Unwrap(wrapPurpose, line.verifier, ciphertext)
	if key, err := sign.ParseKey(string(secret)); err == nil && key.Verifier() == line.verifier {
		line.key, line.isCurrent = key, isFirst
	}
	return line, true
}

// readKeyLines returns the lines of a key file, which must have at least one. It ignores white
// space around keys. forbidden has the permission bits that the file must not have. master may be
// nil. Errors are of type *KeyFileError.
func readKeyLines(fsys vfs.FS, name string, forbidden fs.FileMode, master *subject.MasterKeys) ([]keyLine, error) {
	fileError := func(format string, args ...any) error {
		return &KeyFileError{File: name, Problem: fmt.Sprintf(format, args...)}
	}
	// An operator may pass the key itself in place of its path. The other errors quote the name,
	// and would then put the key in a log.
	if strings.Contains(name, "PRIVATE+KEY+") {
		return nil, &KeyFileError{File: "the file name", Problem: "is itself a private key: save the key in a file with mode 0600 and pass that file's path"}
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

	// One invalid line fails the whole file, so that no key is silently lost. No error quotes a
	// line, which may hold a private key.
	var lines []keyLine
	plainKeys := 0
	for text := range strings.Lines(plaintext.Decode(b)) {
		text = strings.TrimSpace(text)
		if text == "" {
			continue
		}
		line, isValid := parseKeyLine(text, master)
		if !line.isWrapped {
			// Wrapped keys do not count toward the limit, because a rewrite of the file keeps those
			// that it cannot open in addition to maxKeys others.
			plainKeys++
		}
		switch {
		case !isValid && sign.IsVerifier(text):
			return nil, fileError("holds a public key; expected a private key, which starts with PRIVATE+KEY+")
		case !isValid && strings.HasPrefix(text, wrappedPrefix):
			return nil, fileError("has a corrupt wrapped key; restore the file, or move it away if another member has the key")
		case !isValid:
			return nil, fileError("must hold a private signing key, on one line that starts with PRIVATE+KEY+, and nothing else")
		case plainKeys > maxKeys:
			return nil, fileError("holds more than %d keys", maxKeys)
		}
		lines = append(lines, line)
	}

	if len(lines) == 0 {
		return nil, fileError("is empty; expected a private key: restore the file, or remove it and create a new key with scribe signing keygen")
	}
	return lines, nil
}

// keyFileReason strips the path from err, because KeyFileError already names the file.
func keyFileReason(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}
	return err
}

// RestrictKeyFile resets the node's own key file to mode 0600 if it is group-writable, which
// Kubernetes' fsGroup causes on every mount. A world-accessible file is left unchanged, so reading
// it still fails. Errors are of type *KeyFileError.
func RestrictKeyFile(fsys vfs.FS, dir string, chmod func(string, fs.FileMode) error) (changed bool, err error) {
	name := path.Join(dir, KeyFileName)
	info, _ := fsys.Stat(name) // KeyFiles.Load reports any error
	if info.Perm&(groupWriteBit|otherBits) != groupWriteBit {
		return false, nil
	}
	if err := chmod(name, 0o600); err != nil {
		return false, &KeyFileError{File: name, Problem: fmt.Sprintf("holds a private key that its group can change (mode %04o), and chmod 600 failed: %v; "+
			"make the node's user its owner", info.Perm, keyFileReason(err))}
	}
	return true, nil
}

// writeKeyLines atomically creates or replaces the key file of a data directory.
func writeKeyLines(fsys vfs.FS, dir string, lines []keyLine) error {
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(line.text + "\n")
	}
	name := path.Join(dir, KeyFileName)
	if text.Len() > maxFileBytes {
		return &KeyFileError{File: name, Problem: "is full of lines that no master key opens; remove those whose master key is gone"}
	}
	if err := vfs.WriteFileAtomic(fsys, dir, KeyFileName, []byte(text.String())); err != nil {
		return &KeyFileError{File: name, Problem: fmt.Sprintf("cannot be written: %v", keyFileReason(err))}
	}
	return nil
}
