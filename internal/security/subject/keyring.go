package subject

import (
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// objectVersion is the first byte of a keyring and of a wrapped key.
const objectVersion = 1

// A keyring holds the secrets of a key store. It is immutable. Each rotation adds a wrapping key and
// leaves the keys of subjects as they are, because rewriting one could undo its erasure.
type keyring struct {
	store    erasure.StoreID
	naming   secret   // derives the IDs of subjects
	wrapping []secret // oldest first; their number is the keyring's version
}

func newKeyring() *keyring {
	r := &keyring{naming: newSecret(), wrapping: []secret{newSecret()}}
	rand.Read(r.store[:])
	return r
}

func (r *keyring) rotated() *keyring {
	return &keyring{r.store, r.naming, append(slices.Clip(r.wrapping), newSecret())}
}

func (r *keyring) object() string { return fmt.Sprintf("%s%08x", keyringPrefix, len(r.wrapping)) }

// identify returns the ID of the named subject, and the salt that proves it. See Qualify.
func (r *keyring) identify(name string) (id erasure.SubjectID, salt erasure.Salt) {
	mac := hmac.New(sha256.New, r.naming[:])
	mac.Write([]byte(name))
	salt = erasure.Salt(mac.Sum(nil))
	return erasure.NewSubjectID(&salt, plainName(name)), salt
}

// wrapper returns the cipher with which s protects other secrets.
func (s *secret) wrapper() cipher.AEAD { return must(cipher.NewGCMWithRandomNonce(s.block())) }

// wrap returns the content of the keyring's object.
func (r *keyring) wrap(m *MasterKeys) []byte {
	b := slices.Concat(r.store[:], r.naming[:])
	for _, s := range r.wrapping {
		b = append(b, s[:]...)
	}
	return m.keys[0].wrapper().Seal([]byte{objectVersion}, nil, b, []byte(r.object()))
}

var errWrongMaster = errors.New("no key in erasure.master_key_file opens its keyring; add the current master key to that file, " +
	"or to the output of erasure.master_key_command; " +
	"if the store was rolled back, see docs/operations/erasure.md#if-keys-are-missing; " + lossRemedy)

func unwrapKeyring(m *MasterKeys, object string, content []byte) (*keyring, error) {
	if len(content) == 0 || content[0] != objectVersion {
		return nil, fmt.Errorf("%s has an unknown format", object)
	}
	for _, master := range m.keys {
		b, err := master.wrapper().Open(nil, nil, content[1:], []byte(object))
		if err != nil {
			continue
		}
		r, d := new(keyring), wire.NewDecoder(b)
		d.Copy(r.store[:])
		d.Copy(r.naming[:])
		r.wrapping = make([]secret, d.Left()/len(secret{}))
		for i := range r.wrapping {
			d.Copy(r.wrapping[i][:])
		}
		if !d.Done() || r.object() != object {
			return nil, fmt.Errorf("%s is malformed", object)
		}
		return r, nil
	}
	if !m.IsComplete() {
		// A missing line may hold the right key, so the keyring must not count as lost.
		return nil, ErrNoMaster
	}
	return nil, errWrongMaster
}

// wrapKey returns the content of a key's object. The name is padded to hide its length.
func (r *keyring) wrapKey(k *Key) []byte {
	b := make([]byte, len(k.secret)+1+erasure.MaxNameBytes)
	copy(b, append(append(k.secret[:], byte(len(k.Name))), k.Name...))
	header := binary.BigEndian.AppendUint32([]byte{objectVersion}, uint32(len(r.wrapping)))
	return r.wrapping[len(r.wrapping)-1].wrapper().Seal(header, nil, b, []byte(keyObject(k.ID)))
}

var errOldKeyring = errors.New("a key is newer than the keyring; restore the newest backup of the key store")

func (r *keyring) unwrapKey(id erasure.KeyID, content []byte) (*Key, error) {
	corrupt := func() error { return fmt.Errorf("unwrap %s: %w", keyObject(id), ErrCorrupt) }
	d := wire.NewDecoder(content)
	format, version := d.U8(), int64(d.BE32())
	switch {
	case d.Failed() || format != objectVersion || version == 0:
		return nil, corrupt()
	case version > int64(len(r.wrapping)):
		return nil, errOldKeyring
	}
	b, err := r.wrapping[version-1].wrapper().Open(nil, nil, content[d.Offset():], []byte(keyObject(id)))
	k, d := &Key{ID: id}, wire.NewDecoder(b)
	d.Copy(k.secret[:])
	k.Name = string(d.Take(uint64(d.U8())))
	if err != nil || d.Failed() {
		return nil, corrupt()
	}
	return k, nil
}
