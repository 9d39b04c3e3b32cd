package subject

import (
	"context"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// MasterKeys holds the keys of a master key file. Any of them may open the keyring. The first one
// wraps a new keyring. It is immutable.
type MasterKeys struct {
	keys []secret
	// isPartial indicates that the key service has not delivered every line of the file, and
	// lacksFirst that the first line is among the missing ones.
	isPartial, lacksFirst bool
}

// NewMasterKey returns the content of a master key file with one new key.
func NewMasterKey() []byte {
	key := newSecret()
	return []byte(base64.StdEncoding.EncodeToString(key[:]) + "\n")
}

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
		return nil, errors.New("it has no key; " + remedy)
	}
	return m, nil
}

// AsPartial returns m as the keys of a file of which some lines are missing. The result also has
// the keys of previous, which may be nil, because a missing line may hold one of them.
func (m *MasterKeys) AsPartial(previous *MasterKeys, hasFirst bool) *MasterKeys {
	partial := &MasterKeys{keys: slices.Clone(m.keys), isPartial: true, lacksFirst: !hasFirst}
	if previous == nil {
		return partial
	}
	for _, key := range previous.keys {
		if !slices.Contains(partial.keys, key) {
			partial.keys = append(partial.keys, key)
		}
	}
	return partial
}

// IsComplete reports whether every line of the file has arrived. m may be nil.
func (m *MasterKeys) IsComplete() bool { return m != nil && !m.isPartial }

// CanWrap reports whether the first line of the file has arrived. No other key may take its place,
// because the operator is about to remove the others. m may be nil.
func (m *MasterKeys) CanWrap() bool { return m != nil && !m.lacksFirst }

// HasAll reports whether m has every key of other, in any order.
func (m *MasterKeys) HasAll(other *MasterKeys) bool {
	return !slices.ContainsFunc(other.keys, func(key secret) bool { return !slices.Contains(m.keys, key) })
}

// HasFirstOf reports whether m has the first key of other, in any position.
func (m *MasterKeys) HasFirstOf(other *MasterKeys) bool {
	return slices.Contains(m.keys, other.keys[0])
}

// Equal reports whether m and other are interchangeable. other may be nil.
func (m *MasterKeys) Equal(other *MasterKeys) bool {
	return other != nil && slices.Equal(m.keys, other.keys) &&
		m.isPartial == other.isPartial && m.lacksFirst == other.lacksFirst
}

// String keeps the keys out of logs.
func (m *MasterKeys) String() string { return fmt.Sprintf("%d master keys", len(m.keys)) }

// Wrap encrypts a secret that is kept outside the key store, with a key that is derived from the
// first master key for purpose. The result unwraps only with the same purpose and label. The
// caller must have checked CanWrap.
func (m *MasterKeys) Wrap(purpose, label string, plain []byte) []byte {
	return m.keys[0].wrapperFor(purpose).Seal(nil, nil, plain, []byte(label))
}

// Unwrap reverses Wrap with whichever master key fits, and reports whether that is the first one. It
// returns nil if none fits.
func (m *MasterKeys) Unwrap(purpose, label string, wrapped []byte) (plain []byte, isFirst bool) {
	for i, master := range m.keys {
		if plain, err := master.wrapperFor(purpose).Open(nil, nil, wrapped, []byte(label)); err == nil {
			return plain, i == 0 && !m.lacksFirst
		}
	}
	return nil, false
}

func (s *secret) wrapperFor(purpose string) cipher.AEAD {
	derived := secret(must(hkdf.Key(sha256.New, s[:], nil, purpose, len(s))))
	return derived.wrapper()
}

// A KeyService delivers master keys in the background.
type KeyService interface {
	// Await waits briefly if the keys are about to be delivered.
	Await(ctx context.Context)
	// Problem returns the reason why they were not delivered, or nil.
	Problem() error
	// IsFirstKeyFailing reports whether the service's last response lacked the first master key.
	IsFirstKeyFailing() bool
}

// ErrNoMaster is the cause of a *StoreError while the key service has not delivered a master key. It
// omits the reason, which is not for every client.
var ErrNoMaster = errors.New("the master key has not arrived from the key service yet")

var errNoFirstMaster = errors.New("the first master key has not arrived from the key service, " +
	"and no other key may wrap the keyring; scribe doctor shows the reason")

// awaitMaster returns the current master keys, or a *StoreError. Once it has succeeded, k.master
// never returns nil.
func (k *Keys) awaitMaster(ctx context.Context) (*MasterKeys, error) {
	if k.service != nil {
		k.service.Await(ctx)
	}
	master := k.master()
	if master == nil {
		return nil, k.store.wrapError(ErrNoMaster)
	}
	return master, nil
}

// KeyServiceProblem returns the reason why the master keys were not delivered, or nil. k may be nil.
func (k *Keys) KeyServiceProblem() error {
	if k == nil || k.service == nil {
		return nil
	}
	return k.service.Problem()
}
