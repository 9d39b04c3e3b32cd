package cli

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestCLIShowsExpiriesAndHolds expires values by a replay, which needs no months to pass.
func TestCLIShowsExpiriesAndHolds(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t, e2e.ErasureFor(t, "subject")...)
	s.Env = append(s.Env, "SCRIBE_DETAILED_EXIT_CODES=1")
	check := func(line string, wantCode int, want string) {
		t.Helper()
		if code, out := s.Try(line); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("%s: exit status %d, want %d and %q\n%s", line, code, wantCode, want, out)
		}
	}
	s.MustRun(`scribe checkpoint --verifier-key > ledger.key
		scribe put p/1 old --subject ada; scribe put p/2 v --subject bob; scribe put q/1 v --subject cy
		scribe subject show ada --json | sed 's/"erased_through":0/"erased_through":1048574/' > list.ndjson
		scribe subject show bob --json | sed 's/"erased_through":0/"erased_through":1/' >> list.ndjson
		scribe subject show cy --json | sed 's/"hold":false/"hold":true/' >> list.ndjson`)
	for range 2 {
		check(`scribe erase --replay list.ndjson --yes`, 0, "3 subjects replayed")
	}
	check(`scribe subject list | sort -k2 | cut -c64-`, 0,
		"yes   never\nno    through generation 1\nno    never; older values have expired through generation 1048574")
	s.MustRun(`scribe put p/3 new --subject ada`)

	for _, trust := range []string{"", " --verifier-key ledger.key"} {
		const ops = ` | awk '{printf "%s,", $3}'`
		check(`scribe get p/1`+trust, 3, "has expired")
		check(`scribe get --many p/1 --json`+trust, 0, `"expired":true`)
		check(`scribe ls p/`+trust+ops, 0, "expired,erased,put,")
		check(`scribe history p/1`+trust+ops, 0, "expired,")
		check(`scribe watch p/ --from 0 --limit 3 --erasures`+trust+ops, 0, "erased,erasure,put,")
		check(`scribe watch p/ --from 0 --limit 3 --expiries`+trust+ops, 0, "erased,expiry,put,")
	}
	check(`scribe verify p/1 --verifier-key ledger.key`, 0, "records the expiry")
	check(`scribe evidence --prefix p/ -o p.json; scribe verify --proof p.json --verifier-key ledger.key`, 0, "1 proven to be erased and 1 to have expired")
	check(`scribe subject show ada`, 0, "erased  never; older values have expired")
	check(`scribe subject receipt ada --require-erasure=false -o receipt.json`, 0, "expired: ")
	check(`scribe verify --proof receipt.json --verifier-key ledger.key --require-erasure=false`, 0, "the subject was not erased")
	check(`scribe verify --proof receipt.json --verifier-key ledger.key`, 5, "expired: the ledger records")
	check(`scribe subject receipt ada -o none.json`, 3, "expired: the ledger records")
	s.MustRun(`test ! -e none.json`)
	const verifyErasure = `scribe verify --require-erasure --verifier-key ledger.key `
	check(verifyErasure+`--proof receipt.json`, 5, "the subject was not erased")
	check(verifyErasure+`--proof p.json`, 2, "applies only to")
	check(verifyErasure+`p/1`, 2, "applies only to")
	check(`scribe export p/`, 0, "have expired were skipped (1)")
	check(`scribe erase ada --yes`, 0, "writers of the subject's entries remain readable")
	check(`scribe erase ada --yes --json`, 0, `"remains":{"summary":"`)
	check(`scribe subject receipt bob --require-erasure -o receipt.json`, 0, "erased: ")
	check(verifyErasure+`--proof receipt.json`, 0, "verified: ")
	s.MustRun(`scribe put p/4 again --subject bob
		scribe subject show bob --json | sed 's/"erased_through":1/"erased_through":1048575/' > list.ndjson
		scribe erase --replay list.ndjson --yes`)
	check(`scribe subject receipt bob --require-erasure`, 3, "erased earlier")
	check(`scribe erase cy`, 4, "scribe subject release")

	s.MustRun(`scribe key add root --role admin --to root.key; scribe login --access-key-file root.key`)
	check(`scribe tenant create shop --months 013`, 0, "retention 13 months")
	s.MustRun(`scribe tenant create acme
		scribe put acme/1 v --subject dan; scribe put acme/2 v --subject eve
		scribe subject hold eve --tenant acme; scribe tenant hold acme`)
	check(`scribe subject show dan --tenant acme`, 0, "yes, on the whole tenant")
	check(`scribe erase dan --tenant acme`, 4, "scribe tenant release")
	check(`scribe erase dan --tenant acme --yes`, 4, "scribe tenant release")
	check(`scribe subject list --held`, 0, "never (in the tenant acme)")
	check(`echo "$(scribe subject list --held | wc -l) holds"`, 0, "3 holds")
	s.MustRun(`scribe subject list -o all.ndjson; scribe tenant release acme; scribe erase --replay all.ndjson --yes`)
	check(`scribe subject list`, 0, "yes   - (the whole tenant acme)")

	s.MustRun(`scribe tenant retention acme --months 84; scribe subject list -o long.ndjson`)
	check(`[ $(scribe subject list --json | wc -l) = $(scribe subject list | wc -l) ] && echo same`, 0, "same")
	check(`scribe erase --replay all.ndjson --yes 2>&1`, 0, "acme now has no retention")
	check(`scribe erase --replay long.ndjson --yes 2>&1`, 0, "acme keeps no retention")
	s.MustRun(`scribe tenant retention acme --months 1`)
	check(`sed 's/,"months":84//' long.ndjson > bad.ndjson; scribe erase --replay bad.ndjson --yes`, 1, "nothing was changed")
	check(`scribe erase --replay long.ndjson --yes 2>&1`, 0, "acme now has a retention of 84 months")
}
