package client

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// maxKeyBytes bounds a key, and what is read of a file that holds one.
const maxKeyBytes = 256

// ReadKey reads a key from a file that holds nothing else, for Options.Key. A file that other users can read is refused: one with
// a mode of 0600 or, as secret stores mount them, 0440 is not.
func ReadKey(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil && access.Redact(name) != name {
		return "", errors.New("a key stands where the name of the file that holds it is asked for")
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s is not there", name)
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if mode := info.Mode().Perm(); runtime.GOOS != "windows" && mode&0o027 != 0 {
		return "", fmt.Errorf("%s holds a key that others can read or change (mode %04o): chmod 600 it, and rotate the key if they may "+
			"have read it", name, mode)
	}
	b, err := io.ReadAll(io.LimitReader(f, maxKeyBytes+1))
	if err != nil {
		return "", err
	}
	key, ok := cleanKey(string(b))
	if !ok {
		return "", fmt.Errorf("%s must hold a key, which is a single word that begins with %s, and nothing else", name, keyMark)
	}
	return key, nil
}

// keyMark begins every key.
const keyMark = "scribe_"

// cleanKey is a key without the white space around it, which files end with.
func cleanKey(text string) (string, bool) {
	key := strings.TrimSpace(text)
	odd := func(r rune) bool { return r <= ' ' || r > '~' }
	return key, len(key) > len(keyMark) && len(key) <= maxKeyBytes && strings.EqualFold(key[:len(keyMark)], keyMark) &&
		!strings.ContainsFunc(key, odd)
}
