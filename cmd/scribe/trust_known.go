package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	addressesFile = "addresses.json"
	ledgerSuffix  = ".trust"
	// maxAddresses limits the number of remembered addresses. The oldest are dropped.
	maxAddresses = 1024
)

// knownLedgers is the directory in which scribe verify keeps one state file for each ledger, and
// the list of the addresses at which it has seen them.
type knownLedgers struct {
	dir string // empty if there is no configuration directory
}

func newKnownLedgers(loginFile string) knownLedgers {
	if loginFile == "" {
		return knownLedgers{}
	}
	return knownLedgers{filepath.Join(filepath.Dir(loginFile), "ledgers")}
}

// A knownAddress records which ledger an endpoint or archive served last.
type knownAddress struct {
	Address string `json:"address"`
	Origin  string `json:"origin"`
	File    string `json:"file"` // name of the state file in the directory
}

func digestName(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// filePrefix returns the prefix of the names of an origin's state files. An archive always lags its
// ledger, so each archive has its own state. archive is empty for a server.
func filePrefix(origin, archive string) string { return digestName(origin+"\n"+archive) + "-" }

func (k knownLedgers) path(file string) string { return filepath.Join(k.dir, filepath.Base(file)) }

// listFiles returns the names of the state files that start with prefix.
func (k knownLedgers) listFiles(prefix string) (names []string, err error) {
	if k.dir == "" {
		return nil, errors.New("there is no configuration directory; set HOME")
	}
	entries, err := os.ReadDir(k.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) && strings.HasSuffix(e.Name(), ledgerSuffix) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// findFile returns the first of files that belongs to the ledger with the given keys, or "". The
// origin alone does not identify a ledger, because an operator can choose it. changes may link
// stored keys to newer ones.
func (k knownLedgers) findFile(files, keys, changes []string) (string, error) {
	for _, file := range files {
		s, err := trust.Load(k.path(file))
		if err != nil {
			return "", err
		}
		stored := s.Keys.Follow(changes...)
		known := slices.Concat(stored.Given, sign.VerifiersOf(stored.Current))
		for _, text := range stored.Changes {
			change, signers, _ := sign.ParseChange(text, keys...) // Follow keeps only valid changes.
			known = slices.Concat(known, sign.VerifiersOf(change.Keys), signers)
		}
		offered := slices.Concat(keys, trust.Keys{}.WithGiven(keys).Follow(changes...).Permanent())
		if slices.ContainsFunc(offered, func(key string) bool { return slices.Contains(known, key) }) {
			return file, nil
		}
	}
	return "", nil
}

// hasKey reports whether key is a current verifier key of a known ledger. It ignores files that it
// cannot read.
func (k knownLedgers) hasKey(key string) bool {
	files, _ := k.listFiles("")
	return slices.ContainsFunc(files, func(file string) bool {
		s, err := trust.Load(k.path(file))
		return err == nil && slices.Contains(s.Keys.Valid(time.Now()), key)
	})
}

// load returns the path and the content of the state file of the ledger with the given keys. The
// path is empty if there is no such file, or if it cannot be read.
func (k knownLedgers) load(origin string, keys []string) (string, trust.State) {
	files, _ := k.listFiles(filePrefix(origin, ""))
	if file, _ := k.findFile(files, keys, nil); file != "" {
		if s, err := trust.Load(k.path(file)); err == nil {
			return k.path(file), s
		}
	}
	return "", trust.State{}
}

// checkFile calls check to verify a saved file with keys, and returns the keys that verified it.
// check returns the file's checkpoint. If the file lacks a key chain, a known ledger may supply
// it. A later key never verifies the file, because a retired key that has leaked can sign any
// history of an earlier size.
func (k knownLedgers) checkFile(keys []string, check func(keys []string) (note string, _ error)) ([]string, error) {
	_, err := check(keys)
	unsigned, ok := errors.AsType[*client.UnsignedError](err)
	if !ok || client.Refused(err) {
		return keys, err
	}
	_, s := k.load(unsigned.Checkpoint.Origin, keys)
	successors := s.Keys.WithGiven(keys).Lineage()
	for _, key := range slices.Concat(successors, s.Keys.Lineage()) {
		if !slices.ContainsFunc(unsigned.By, func(id string) bool { return strings.HasPrefix(key, id+"+") }) {
			continue
		}
		signer := []string{key}
		note, invalid := check(signer)
		if invalid == nil {
			invalid = k.checkNotRetired(note, signer)
		}
		if invalid != nil || slices.Contains(successors, key) {
			return signer, invalid
		}
		return keys, fmt.Errorf("%w; this machine has trusted that key before: if you received the file before the key "+
			"was retired, pass --verifier-key %s", err, key)
	}
	return keys, err
}

// checkNotRetired rejects a checkpoint that a retired key of a known ledger has signed after its
// retirement; see retirementSize. It ignores files that it cannot read.
func (k knownLedgers) checkNotRetired(note string, keys []string) error {
	seen, _, _ := tlog.ParseCheckpoint(note)
	file, s := k.load(seen.Origin, keys)
	if file == "" {
		return nil
	}
	size := retirementSize(file, s, note)
	if seen.Size <= size {
		return nil
	}
	current := s.Keys.WithGiven(keys).Valid(time.Now())
	for _, key := range keys {
		if _, err := sign.Open(s.Pin.Note, key); err == nil && !slices.Contains(current, key) {
			current = append(current, key)
		}
	}
	if _, err := sign.Open(note, trust.FollowChain(note, current)...); err == nil {
		return nil
	}
	return &client.ProofError{Step: "signature", Err: fmt.Errorf("the checkpoint has %d entries, but its signing key was "+
		"retired when the ledger had at most %d; scribe trust shows the current key", seen.Size, size)}
}

// recordKeyHistory adds a ledger's key changes to its state file, so that a key that was retired
// before the ledger was first seen is not mistaken for the key of another ledger.
func recordKeyHistory(ctx context.Context, file string, changes []string) error {
	extend := func() (s trust.State, isChanged bool, err error) {
		s, err = trust.Load(file)
		known := len(s.Keys.Changes)
		s.Keys = s.Keys.WithHistory(changes, s.Pin.Origin)
		return s, len(s.Keys.Changes) > known, err
	}
	if _, isChanged, err := extend(); !isChanged { // An audit holds the lock for a long time.
		return err
	}
	lock, err := trust.Lock(ctx, file)
	if err != nil {
		return err
	}
	defer lock.Close()
	s, isChanged, err := extend()
	if !isChanged {
		return err
	}
	return trust.Store(file, s.Encode())
}

func (k knownLedgers) readAddresses() (list []knownAddress, err error) {
	b, err := readLimited(k.path(addressesFile), maxSettingsBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return list, err
	}
	if err = json.Unmarshal([]byte(plaintext.Decode(b)), &list); err != nil {
		err = fmt.Errorf("%s: %w; remove it", k.path(addressesFile), err)
	}
	return list, err
}

// editAddresses replaces the list of addresses with the result of edit.
func (k knownLedgers) editAddresses(ctx context.Context, edit func([]knownAddress) []knownAddress) error {
	lock, err := trust.Lock(ctx, k.path(addressesFile))
	if err != nil {
		return err
	}
	defer lock.Close()
	list, err := k.readAddresses()
	if err != nil {
		return err
	}
	next := edit(slices.Clone(list))
	if slices.Equal(next, list) {
		return nil
	}
	b, err := json.MarshalIndent(next[max(0, len(next)-maxAddresses):], "", "  ")
	if err != nil {
		return err
	}
	return trust.Store(k.path(addressesFile), append(b, '\n'))
}

// recordAddresses records that the ledger in file was seen at addresses.
func (k knownLedgers) recordAddresses(ctx context.Context, addresses []string, origin, file string) error {
	return k.editAddresses(ctx, func(list []knownAddress) []knownAddress {
		for _, address := range addresses {
			if seen := (knownAddress{address, origin, file}); !slices.Contains(list, seen) {
				list = append(slices.DeleteFunc(list, func(a knownAddress) bool { return a.Address == address }), seen)
			}
		}
		return list
	})
}

// forget removes a state file and its addresses.
func (k knownLedgers) forget(ctx context.Context, file string) error {
	lock, err := trust.Lock(ctx, k.path(file))
	if err != nil {
		return err
	}
	defer lock.Close()
	for _, name := range []string{file + rotationsSuffix, file} {
		if err := os.Remove(k.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return k.editAddresses(ctx, func(list []knownAddress) []knownAddress {
		return slices.DeleteFunc(list, func(a knownAddress) bool { return a.File == file })
	})
}
