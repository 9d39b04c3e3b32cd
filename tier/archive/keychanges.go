package archive

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A checkpoint is signed when it is published, and the ledger's key may have changed since its last entry. So a published manifest has
// the newest notes of such changes, by which a reader gets from an old key to the one that has signed. They are no part of the state.

const (
	keyChangesSetting = "key_changes"
	// keyChangesApart stands between two notes, which have no control characters but line breaks.
	keyChangesApart = "\f"
	// maxKeyChanges is how many of the longest notes fit into a setting with room to spare.
	maxKeyChanges = 32
)

// WithKeyChanges returns a state to publish, with the last of the signed notes of changes of the ledger's keys.
func WithKeyChanges(s *manifest.State, notes []string) (*manifest.State, error) {
	out, err := s.WithSetting(keyChangesSetting, strings.Join(notes[max(0, len(notes)-maxKeyChanges):], keyChangesApart))
	if err == nil {
		out.Version = s.Version
	}
	return out, err
}

// cutKeyChanges takes the notes out of a state that was read.
func (p *Published) cutKeyChanges() (err error) {
	if text := p.State.Setting(keyChangesSetting); text != "" {
		p.keyChanges = strings.SplitN(text, keyChangesApart, maxKeyChanges)
		p.State, err = WithKeyChanges(p.State, nil)
	}
	return err
}

// KeyChanges adds the notes that were published to those that stand in the entries. Only their signatures vouch for them.
func (p *Published) KeyChanges(inEntries []string) []string {
	for _, note := range p.keyChanges {
		if !slices.Contains(inEntries, note) {
			inEntries = append(inEntries, note)
		}
	}
	return inEntries
}
