package cli

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestCLIQueries runs the commands that select entries, with and without verification.
func TestCLIQueries(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t)
	s.MustRun(`echo '{"op":"put","key":"p/a+b","json":{"n": 5}} {"op":"put","key":"p/a+b","json":{"n": 10.50}}
		{"op":"put","key":"p/a b","json":{"n":7,"tags":["x"]}}' | scribe batch; scribe checkpoint --verifier-key > ledger.key`)
	check := func(line string, wantCode int, want string) {
		t.Helper()
		if code, out := s.Try(line); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("%s: exit status %d, want %d and %q\n%s", line, code, wantCode, want, out)
		}
	}
	const count = ` | wc -l | sed 's/.*/<&>/; s/ //g'`
	for _, trust := range []string{"", ` --verifier-key "$(cat ledger.key)"`} {
		check(`scribe history p/a+b --from-time 2001-03-01 --to-time 2001-04-01`+trust+count, 0, "<0>")
		check(`scribe history p/a+b --from-time 2001-03-01 --filter 'n < 10'`+trust+count, 0, "<1>")
		check(`scribe range p/ --filter 'n > 1' --filter 'n == 10.5 or n == 0'`+trust+count, 0, "<1>")
		check(`scribe entries --prefix p/ --filter 'n in [5, 7]'`+trust+count, 0, "<2>")
		check(`scribe watch p/ --from-time 2001-03-01 --limit 1 --filter '"x" in tags'`+trust, 0, "p/a b")
		check(`scribe range p/ --where 'n:>7'`+trust, 0, "you may want the filter n > 7")
		check(`scribe range p/ --filter 'n = 7'`+trust, 1, "position 3")
	}
	check(`scribe export p/ --filter 'n > 7'`+count, 0, "<1>")
	check(`scribe export p/ --as-of-time 2001-03-01`+count, 0, "<0>")
	check(`scribe get p/a+b`, 0, `{"n": 10.50}`)
	check(`echo '{"op":"put","key":"p/c","value":"unconditional","if_match":null}' | scribe batch && scribe get p/c`, 0, "unconditional")
}
