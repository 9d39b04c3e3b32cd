package cosig

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// AuditorPrefix starts the name of every auditor key. A witness promises much less than an auditor, so its
// key must never be taken for one.
const AuditorPrefix = "auditor/"

// MaxAuditorKeyBytes limits the text of an auditor key.
const MaxAuditorKeyBytes = 255

// ParseAuditorKey parses an auditor's public key, and ignores white space. Its errors never quote the
// text, which could be a private key.
func ParseAuditorKey(text string) (Key, error) {
	text = strings.Join(strings.Fields(text), "")
	if strings.HasPrefix(text, "PRIVATE+") {
		return Key{}, errors.New("expected an auditor's public key, but got a private key")
	}
	if !strings.HasPrefix(text, AuditorPrefix) || len(text) > MaxAuditorKeyBytes {
		return Key{}, errors.New("not an auditor key: expected " + AuditorPrefix + "NAME+id+base64, as scribe audit keygen prints it")
	}
	k, err := ParseKey(text)
	if err != nil {
		return k, fmt.Errorf("the auditor key: %w", err)
	}
	return k, nil
}

// Open parses a checkpoint, and returns the time of k's cosignature. The error is ErrNotSigned if the
// note has none.
func (k *Key) Open(note string) (tlog.Checkpoint, time.Time, error) {
	c, lines, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return c, time.Time{}, err
	}
	found, err := k.Find(textOf(note), lines)
	return c, found.Time.UTC(), err
}

// Describe is like Key.Open for a confirmation that has been checked before.
func Describe(auditorKey, note string) (tlog.Checkpoint, time.Time) {
	k, _ := ParseKey(auditorKey) // The zero Key has signed nothing.
	c, at, _ := k.Open(note)
	return c, at
}

// textOf returns the signed part of a note.
func textOf(note string) string {
	text, _, _ := strings.Cut(note, "\n\n")
	return text + "\n"
}

// KeyOf returns the public key of a private one.
func KeyOf(name string, private ed25519.PrivateKey) Key {
	public := private.Public().(ed25519.PublicKey)
	return Key{name, KeyID(name, typeCosignature, public), public}
}

// Cosign returns a signed checkpoint with the cosignature of k, whose private key is given.
func (k *Key) Cosign(note string, at time.Time, private ed25519.PrivateKey) string {
	seconds := uint64(at.Unix())
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, k.id), seconds)
	b = append(b, ed25519.Sign(private, signedText(textOf(note), seconds))...)
	return note + sigPrefix + k.name + " " + base64.StdEncoding.EncodeToString(b) + "\n"
}
