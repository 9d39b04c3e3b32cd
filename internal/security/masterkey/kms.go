package masterkey

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// kmsPrefix starts a line that holds a ciphertext of AWS KMS in base64.
const kmsPrefix = "aws-kms:"

const keyBytes = 32

// maxDecrypts limits the concurrent calls to AWS KMS.
const maxDecrypts = 8

type decryptFunc = func(ctx context.Context, ciphertext []byte) ([]byte, error)

var errNoKMS = errors.New("this program does not include the AWS SDK; " +
	"get the key from a command that runs aws kms decrypt")

// A parsedText is a valid text of master keys.
type parsedText struct {
	lines   []string // a wrapped line is replaced with a placeholder key
	wrapped []wrappedLine

	hasPlainKey bool
}

// A wrappedLine is a line that AWS KMS must decrypt.
type wrappedLine struct {
	index      int  // in parsedText.lines
	isFirst    bool // no key precedes it
	ciphertext []byte
}

// A delivery is the result of one attempt to get the keys.
type delivery struct {
	keys     *subject.MasterKeys // those that have arrived, or nil
	hasFirst bool                // the first key is among them
	err      error               // nil if all have arrived
}

// parseText validates every line of text without calling AWS KMS.
func parseText(text string, canDecrypt bool) (*parsedText, error) {
	t := &parsedText{lines: strings.Split(plaintext.Decode([]byte(text)), "\n")}
	keys := 0
	for i, line := range t.lines {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		keys++
		encoded, isWrapped := strings.CutPrefix(line, kmsPrefix)
		if !isWrapped {
			t.hasPlainKey = true
			continue
		}
		if !canDecrypt {
			return nil, fmt.Errorf("line %d: %w", i+1, errNoKMS)
		}
		ciphertext, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
		if err != nil || len(ciphertext) == 0 {
			return nil, fmt.Errorf("line %d: expected a ciphertext in base64 after %q, on the same line", i+1, kmsPrefix)
		}
		t.wrapped = append(t.wrapped, wrappedLine{index: i, isFirst: keys == 1, ciphertext: ciphertext})
		t.lines[i] = base64.StdEncoding.EncodeToString(make([]byte, keyBytes))
	}
	if _, err := parseLines(t.lines); err != nil {
		return nil, err
	}
	return t, nil
}

func parseLines(lines []string) (*subject.MasterKeys, error) {
	return subject.ParseMasterKeys([]byte(strings.Join(lines, "\n")))
}

// decryptKeys returns the keys of text, without the lines that AWS KMS does not decrypt. decrypt
// may be nil.
func decryptKeys(ctx context.Context, text string, decrypt decryptFunc) delivery {
	t, err := parseText(text, decrypt != nil)
	if err != nil {
		return delivery{err: err}
	}
	// The calls are concurrent, so that one which hangs does not use up the time of the others.
	errs := make([]error, len(t.wrapped))
	slots := make(chan struct{}, maxDecrypts)
	var calls sync.WaitGroup
	for i, line := range t.wrapped {
		slots <- struct{}{}
		calls.Go(func() {
			t.lines[line.index], errs[i] = decryptLine(ctx, line.ciphertext, decrypt)
			<-slots
		})
	}
	calls.Wait()

	d := delivery{hasFirst: true}
	d.keys, d.err = parseLines(t.lines)
	var failures []string
	for i, line := range t.wrapped {
		if errs[i] == nil {
			continue
		}
		failures = append(failures, fmt.Sprintf("line %d: %v", line.index+1, errs[i]))
		if line.isFirst {
			d.hasFirst = false
		}
	}
	if len(failures) > 0 {
		d.err = errors.New(strings.Join(failures, "; "))
	}
	return d
}

// decryptLine returns a key in base64, or an empty line and an error.
func decryptLine(ctx context.Context, ciphertext []byte, decrypt decryptFunc) (string, error) {
	key, err := decrypt(ctx, ciphertext)
	if err != nil {
		return "", fmt.Errorf("AWS KMS has not decrypted the key: %w", cmp.Or(context.Cause(ctx), err))
	}
	if len(key) != keyBytes {
		return "", fmt.Errorf("AWS KMS has returned %d bytes, but a master key has %d; "+
			"wrap the key's bytes, and not their base64 form", len(key), keyBytes)
	}
	return base64.StdEncoding.EncodeToString(key), nil
}
