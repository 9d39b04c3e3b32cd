package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// privateKeyMark is the prefix of a private signing key.
const privateKeyMark = "PRIVATE+KEY+"

// maxSettingsBytes limits a login, an auditor's key file and the lists about known ledgers.
const maxSettingsBytes = 8 << 20

// readText reads a public text file of at most limit bytes. A longer file is truncated after
// limit+1 bytes, which its parser then rejects as too long. Private keys are rejected here, because
// parsers quote invalid input in their errors.
func readText(name string, limit int) (string, error) {
	b, err := readLimited(name, limit)
	if err != nil {
		return "", err
	}
	return publicText(name, b, limit)
}

// readLimited reads at most limit+1 bytes of a file.
func readLimited(name string, limit int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", name, err)
	}
	return b, nil
}

// publicText decodes b, the content of the named file, as text. It returns an error if the text is
// a private signing key.
func publicText(name string, b []byte, limit int) (string, error) {
	text := plainText(b, limit)
	if strings.HasPrefix(strings.TrimSpace(text), privateKeyMark) {
		return "", fmt.Errorf("%s contains a private key, which only a node needs; scribe checkpoint --verifier-key prints the public key", name)
	}
	return text, nil
}

// plainText applies plaintext.DecodeLines. It leaves b unchanged if b exceeds limit, so that the
// parser still rejects truncated text as too long.
func plainText(b []byte, limit int) string {
	if len(b) > limit {
		return string(b)
	}
	return plaintext.DecodeLines(b)
}

// withTextStream calls read with a file of any size, or with standard input for -. It decodes text
// that has a byte-order mark.
func (env *environment) withTextStream(name string, read func(io.Reader) error) error {
	in := env.stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return errors.Unwrap(err) // the caller names the file
		}
		defer f.Close()
		in = f
	}
	return read(plaintext.NewReader(in, encoding.Nop))
}
