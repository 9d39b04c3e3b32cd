package client

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// maxKeyBytes limits an access key, and how much of a key file is read.
const maxKeyBytes = 256

// ReadKey reads an access key for Options.Key from a file that contains nothing else. It rejects a
// file that other users can read. Modes 0600 and 0440, which secret stores use, are accepted.
func ReadKey(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil && access.Redact(name) != name {
		return "", errors.New("expected the path of a key file, but got an access key; save it in a file with mode 0600")
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s does not exist", name)
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(io.LimitReader(f, maxKeyBytes+1))
	if err != nil {
		return "", err
	}
	key, ok := cleanKey(string(b))
	if key == "" {
		return "", fmt.Errorf("%s is empty, but must contain only an access key; save the key in it, or remove it and "+
			"create a key with scribe key add --to (scribe key new for a ledger's first key)", name)
	}
	if !ok {
		return "", fmt.Errorf("%s must contain only an access key, a single word that starts with %s", name, keyPrefix)
	}
	if mode := info.Mode().Perm(); runtime.GOOS != "windows" && mode&0o027 != 0 {
		return "", fmt.Errorf("%s holds an access key that other users can read or change (mode %04o): run chmod 600 "+
			"on it, and rotate the key if it may have been read", name, mode)
	}
	return key, nil
}

// keyPrefix is the prefix of every access key.
const keyPrefix = "scribe_"

// cleanKey removes the encoding and white space that a file adds to an access key, and reports
// whether the key is well-formed.
func cleanKey(text string) (string, bool) {
	key := strings.TrimSpace(plaintext.Decode([]byte(text)))
	odd := func(r rune) bool { return r <= ' ' || r > '~' }
	return key, len(key) > len(keyPrefix) && len(key) <= maxKeyBytes && strings.EqualFold(key[:len(keyPrefix)], keyPrefix) &&
		!strings.ContainsFunc(key, odd)
}
