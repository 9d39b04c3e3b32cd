package archive

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A checkpoint is signed at publication, and the ledger's key may have changed since the last
// published entry. A published manifest therefore carries the most recent key change notes, which
// let a reader get from an old key to the signing key. They are not part of the state.

const (
	keyChangesSetting = "key_changes"
	// keyChangeSeparator separates notes, which contain no control characters except newlines.
	keyChangeSeparator = "\f"
	// maxKeyChanges is the number of maximum-size notes that comfortably fit in a setting.
	maxKeyChanges = 32
)

// WithKeyChanges returns a copy of s for publishing that includes the most recent of the signed key
// change notes.
func WithKeyChanges(s *manifest.State, notes []string) (*manifest.State, error) {
	out, err := s.WithSetting(keyChangesSetting, strings.Join(notes[max(0, len(notes)-maxKeyChanges):], keyChangeSeparator))
	if err != nil {
		return out, err
	}
	out.Version = s.Version
	return out, nil
}

// cutKeyChanges moves the notes out of a state that was read.
func (p *Published) cutKeyChanges() (err error) {
	if text := p.State.Setting(keyChangesSetting); text != "" {
		p.keyChanges = strings.SplitN(text, keyChangeSeparator, maxKeyChanges)
		p.State, err = WithKeyChanges(p.State, nil)
	}
	return err
}

// KeyChanges appends the published notes to those found in the entries. The notes are authenticated
// only by their signatures.
func (p *Published) KeyChanges(inEntries []string) []string {
	for _, note := range p.keyChanges {
		if !slices.Contains(inEntries, note) {
			inEntries = append(inEntries, note)
		}
	}
	return inEntries
}
