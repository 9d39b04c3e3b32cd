package xlsx

import (
	"math"
	"testing"
)

// FuzzFormat checks that no format code makes rendering panic. The tests of package bulk check the
// results.
func FuzzFormat(f *testing.F) {
	for _, code := range builtinFormats {
		f.Add(code, -1234.5)
	}
	for _, code := range []string{"[", "[]", `"`, `\`, ";", "E+", ".", "[$-407]mmmm", "[$-411]ggge", "[h", "0/0", "[<]0;;;;", "s.0000"} {
		f.Add(code, 46113.5)
	}
	var s Sheet
	s.w = &Workbook{}
	f.Fuzz(func(t *testing.T, code string, v float64) {
		if len(code) > maxFormatBytes || math.IsNaN(v) || math.IsInf(v, 0) {
			t.Skip()
		}
		parsed := parseFormat(code)
		section, shown := parsed.selectSection(v)
		if text, _, err := s.renderSection(parsed, section, v, shown); err == nil {
			isMisleading(parsed, section, v, text)
			section.unpadNumber(text, shown, s.w.calendar)
		}
	})
}
