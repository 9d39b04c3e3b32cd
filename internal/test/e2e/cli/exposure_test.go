package cli

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestNewFilesWithPersonalDataArePrivate(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t, e2e.ErasureFor(t, "subject")...)
	s.MustRun(`scribe put people/ann secret --subject ann; scribe put people/bob secret --subject bob; scribe put prices/tea 3`)

	// Each line writes the file or the folder OUT.
	const private, public = "600", "640"
	for _, c := range []struct{ line, want string }{
		{"scribe get people/ann -o OUT", private},
		{"scribe get people/ann --json -o OUT", private},
		{"scribe verify people/ann --save-value OUT", private},
		{"scribe verify people/ann --latest --save latest.json --save-value OUT", private},
		{"scribe export people/ -o OUT", private},
		{"scribe export people/ --dir OUT", private},
		{"scribe export people/ --history --subject-values -o OUT", private},
		{"scribe export people/ --parquet OUT --subject-values", private},
		{`scribe put people/cy '{"at":"2026-03-01T10:00:00Z"}' --subject cy; scribe put people/dee '{"at":"2026-03-01 10:00"}'
			scribe checkpoint --verifier-key >ledger.pub; touch old
			! scribe export people/ -o old --filter 'at > date("2026-01-01")' --verifier-key ledger.pub; mv old.incomplete OUT`, private},
		{"scribe erase bob --yes -o OUT", private},
		{"scribe subject receipt bob -o OUT", private},

		{"scribe get prices/tea -o OUT", public},
		{"scribe verify people/ann --save OUT", public},
		{"scribe export prices/ -o OUT", public},
		{"scribe export prices/ --dir OUT", public},
		{"scribe export people/ --history -o OUT", public},
		{"scribe export people/ --parquet OUT", public},
		{"touch OUT; scribe get people/ann -o OUT", public},
	} {
		s.MustRun("umask 027; rm -rf OUT; " + c.line)
		modes := s.MustRun(`find OUT -type f -exec stat -c %a {} + | sort -u`)
		if strings.TrimSpace(modes) != c.want {
			t.Errorf("%s: the modes are %q, want %s", c.line, modes, c.want)
		}
	}
}

func TestPrefixThatIsGivenAwayEndsWithASeparator(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t)
	s.MustRun(`scribe key add root --role admin --to root.key`)
	s.Env = append(s.Env, "SCRIBE_KEY_FROM=root.key")

	// N makes the names and the prefixes of each call unique.
	for command, line := range map[string]string{
		"evidence": "scribe evidence -o file.json",
		"verify":   "scribe verify --save file.json",
		"key":      "scribe key add app-N --role reader",
		"tenant":   "scribe tenant create tenant-N",
	} {
		for i, c := range []struct {
			flags, want string
			code        int
		}{
			{"--prefix N/4", "--partial-prefix", 2},
			{"--prefix N/café", "--partial-prefix", 2},
			{"--prefix ' N/'", "blank", 2},
			{"--prefix 'N/ '", "blank", 2},
			{"--prefix ''", "unset shell variable", 2},
			{"--prefix N/4/", "", 0},
			{"--prefix N:", "", 0},
			{"--prefix N/4 --partial-prefix", "", 0},
		} {
			call := strings.ReplaceAll(line+" "+c.flags, "N", command+string(rune('a'+i)))
			if code, out := s.Try(call); code != c.code || !strings.Contains(out, c.want) {
				t.Errorf("%s: exit status %d, want %d and %q\n%s", call, code, c.code, c.want, out)
			}
		}
	}
}

func TestPrefixWithABlankIsConfirmedOnlyForExistingKeys(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t)
	s.MustRun(`scribe key add root --role admin --to root.key`)
	s.Env = append(s.Env, "SCRIBE_KEY_FROM=root.key")

	for line, want := range map[string]int{"evidence -o file.json": 0, "key add app --role reader": 2, "tenant create shop": 2} {
		if code, out := s.Try("scribe " + line + " --prefix ' a/' --partial-prefix"); code != want {
			t.Errorf("%s: exit status %d, want %d\n%s", line, code, want, out)
		}
	}
}
