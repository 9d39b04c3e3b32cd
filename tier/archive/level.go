package archive

import (
	"fmt"
	"strconv"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A binary can decode the manifest of a higher feature level, but would ignore the rules that the
// level adds, such as a legal hold. A published manifest therefore records its level. It does so in
// a setting, because a new format version would also lock out older readers and backup jobs.

const (
	levelSetting = "level"
	// firstRecordedLevel is the feature level that adds levelSetting.
	firstRecordedLevel = 9
)

// WithLevel returns a copy of s for publishing that records a feature level. Below level 9, the copy
// records none.
func WithLevel(s *manifest.State, level uint16) (*manifest.State, error) {
	var text string
	if level >= firstRecordedLevel {
		text = strconv.Itoa(int(level))
	}
	out, err := s.WithSetting(levelSetting, text)
	if err != nil {
		return nil, err
	}
	out.Version = s.Version
	return out, nil
}

// CheckLevel returns an error if p records a feature level other than those up to supported. Such a
// state can be read, but must not be restored.
func (p *Published) CheckLevel(supported uint16) error {
	text := p.State.Setting(levelSetting)
	if text == "" {
		return nil
	}
	level, err := strconv.ParseUint(text, 10, 16)
	if err != nil || uint16(level) > supported {
		return fmt.Errorf("the manifest has feature level %.20q, but this binary supports levels up to %d; "+
			"restore it with the version that wrote it, or a newer one", text, supported)
	}
	return nil
}
