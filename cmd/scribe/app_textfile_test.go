package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func textFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestFilesSavedOnWindows(t *testing.T) {
	crlf := strings.NewReplacer("\n", "\r\n").Replace
	wide := func(order binary.AppendByteOrder) func(string) string {
		return func(text string) string {
			var b []byte
			for _, unit := range utf16.Encode([]rune("\ufeff" + crlf(text))) {
				b = order.AppendUint16(b, unit)
			}
			return string(b)
		}
	}
	for name, saved := range map[string]func(string) string{
		"CRLF":             crlf,
		"BOM":              func(text string) string { return "\ufeff" + text },
		"no final newline": func(text string) string { return strings.TrimSuffix(text, "\n") },
		"blank last line":  func(text string) string { return text + "\r\n" },
		"UTF-16LE":         wide(binary.LittleEndian),
		"UTF-16BE":         wide(binary.BigEndian),
	} {
		t.Run(name, func(t *testing.T) {
			l, c, file := newSignedCLI(t)
			key := textFile(t, saved(l.key.Verifier()+"\n"))
			c.mustRun("verify", "a", "--verifier-key", key, "--state", textFile(t, saved(l.checkpoint())), "--save", file("proof"))
			proof, err := os.ReadFile(file("proof"))
			if err != nil {
				t.Fatal(err)
			}
			c.mustRun("verify", "--proof", textFile(t, saved(string(proof))), "--verifier-key", key, "--policy", textFile(t, saved("quorum none\n")))
		})
	}
}

func TestTruncatedTextStaysTooLong(t *testing.T) {
	if text, err := readText(textFile(t, strings.Repeat("a\r\n", 10)), 8); err != nil || len(text) <= 8 {
		t.Errorf("%q, %v", text, err)
	}
}

func TestPrivateKeyFileIsNotQuoted(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	private := textFile(t, l.key.Secret()+"\n")
	for _, flag := range []string{"--verifier-key", "--policy", "--proof"} {
		code, _, stderr := c.run("verify", "a", "--verifier-key", l.key.Verifier(), flag, private)
		if code != exitFailure || !strings.Contains(stderr, "contains a private key") || strings.Contains(stderr, privateKeyMark) {
			t.Errorf("%s: exit %d, %q", flag, code, stderr)
		}
	}
}

func TestKeyAndPolicyNameOneKey(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	c.mustRun("verify", "a", "--verifier-key", l.key.Verifier(), "--policy", textFile(t, "log "+l.key.Verifier()+"\nquorum none\n"))
}

func TestRotateNamesItsOwnFlag(t *testing.T) {
	_, c, file := newSignedCLI(t)
	if code, _, stderr := c.run("signing", "rotate", "--to", file("none")); code != exitUsage || !strings.Contains(stderr, "--to requires") {
		t.Errorf("exit %d, %q", code, stderr)
	}
}
