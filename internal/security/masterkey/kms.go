package masterkey

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// kmsPrefix starts a line that holds a ciphertext of AWS KMS in base64.
const kmsPrefix = "aws-kms:"

const keyBytes = 32

type decryptFunc = func(ctx context.Context, ciphertext []byte) ([]byte, error)

var errNoKMS = errors.New("this program does not include the AWS SDK; " +
	"get the key from a command that runs aws kms decrypt")

// parseKeys parses a text of master keys, and decrypts those that AWS KMS has wrapped. It fails
// unless it can decrypt all of them, because a key's position gives it its role. decrypt may be nil.
func parseKeys(ctx context.Context, text string, decrypt decryptFunc) (*subject.MasterKeys, error) {
	lines := strings.Split(plaintext.Decode([]byte(text)), "\n")
	for i, line := range lines {
		encoded, isWrapped := strings.CutPrefix(strings.TrimSpace(line), kmsPrefix)
		if !isWrapped {
			continue
		}
		key, err := unwrapKey(ctx, encoded, decrypt)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		lines[i] = base64.StdEncoding.EncodeToString(key)
	}
	return subject.ParseMasterKeys([]byte(strings.Join(lines, "\n")))
}

func unwrapKey(ctx context.Context, encoded string, decrypt decryptFunc) ([]byte, error) {
	if decrypt == nil {
		return nil, errNoKMS
	}
	ciphertext, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
	if err != nil || len(ciphertext) == 0 {
		return nil, fmt.Errorf("expected a ciphertext in base64 after %q, on the same line", kmsPrefix)
	}
	key, err := decrypt(ctx, ciphertext)
	if err != nil {
		return nil, fmt.Errorf("AWS KMS has not decrypted the key: %w", cmp.Or(context.Cause(ctx), err))
	}
	if len(key) != keyBytes {
		return nil, fmt.Errorf("AWS KMS has returned %d bytes, but a master key has %d; "+
			"wrap the key's bytes, and not their base64 form", len(key), keyBytes)
	}
	return key, nil
}

// parsePlainKeys validates every line of text without calling AWS KMS. It returns no keys if any of
// them is wrapped.
func parsePlainKeys(text string, canDecrypt bool) (*subject.MasterKeys, error) {
	var substitute decryptFunc
	hasWrappedKey := false
	if canDecrypt {
		substitute = func(context.Context, []byte) ([]byte, error) {
			hasWrappedKey = true
			return make([]byte, keyBytes), nil
		}
	}
	keys, err := parseKeys(context.Background(), text, substitute)
	if hasWrappedKey {
		return nil, err
	}
	return keys, err
}
