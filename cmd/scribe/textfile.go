package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// privateKeyMark begins a private key of a ledger.
const privateKeyMark = "PRIVATE+KEY+"

// readText reads a public text of at most limit bytes. A longer one is cut off behind that, which no reader of such a text takes for a
// whole. A private key is refused here, because parsers quote what they do not understand.
func readText(name string, limit int) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", name, err)
	}
	text := plainText(b, limit)
	if strings.HasPrefix(strings.TrimSpace(text), privateKeyMark) {
		return "", fmt.Errorf("%s holds a private key, which only a node takes; scribe checkpoint --key prints the public one", name)
	}
	return text, nil
}

// plainText is config.PlainText. More than limit bytes stay as they are, so that a text that was cut off is still too long.
func plainText(b []byte, limit int) string {
	if len(b) > limit {
		return string(b)
	}
	return config.PlainText(b)
}
