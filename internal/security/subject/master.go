package subject

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// MasterKeys holds the keys of a master key file. Any of them may open the keyring. The first one
// wraps a new keyring.
type MasterKeys struct{ keys []secret }

// ParseMasterKeys parses a file with one key per line, each 32 bytes in base64. Empty lines and lines
// that start with # are ignored.
func ParseMasterKeys(file []byte) (*MasterKeys, error) {
	const remedy = "create a key with: openssl rand -base64 32"
	m := new(MasterKeys)
	for i, line := range strings.Split(plaintext.Decode(file), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		standard := strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(line, "="))
		key, err := base64.RawStdEncoding.DecodeString(standard)
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d is not base64; %s", i+1, remedy)
		case len(line) == 2*len(secret{}) && strings.Trim(line, "0123456789abcdefABCDEF") == "":
			return nil, fmt.Errorf("line %d is hexadecimal, but a master key is in base64; %s", i+1, remedy)
		case len(key) != len(secret{}):
			return nil, fmt.Errorf("line %d has %d bytes, but a master key has %d; %s", i+1, len(key), len(secret{}), remedy)
		}
		m.keys = append(m.keys, secret(key))
	}
	if len(m.keys) == 0 {
		return nil, errors.New("the file has no key; " + remedy)
	}
	return m, nil
}

// String keeps the keys out of logs.
func (m *MasterKeys) String() string { return fmt.Sprintf("%d master keys", len(m.keys)) }
