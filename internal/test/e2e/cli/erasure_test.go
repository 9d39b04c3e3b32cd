package cli

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestCLIErasure follows a subject through the commands, from its import to its receipt.
func TestCLIErasure(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t, e2e.ErasureFor(t, "subject")...)
	s.Env = append(s.Env, "SCRIBE_DETAILED_EXIT_CODES=1")
	check := func(line string, wantCode int, want string) {
		t.Helper()
		if code, out := s.Try(line); code != wantCode || !strings.Contains(out, want) {
			t.Fatalf("%s: exit status %d, want %d and %q\n%s", line, code, wantCode, want, out)
		}
	}
	s.MustRun(`scribe checkpoint --verifier-key > ledger.key
		printf 'id,who\n1,ada\n2,bob\n' | scribe import - --key 'p/{id}' --subject-column who
		echo '{"op":"put","key":"p/3","value":"x","subject":"ada"}' | scribe batch --verifier-key ledger.key
		scribe put p/3 secret --subject ada --verifier-key ledger.key`)
	check(`scribe put p/4 secret --subject ''`, 2, "--subject is empty")
	check(`echo '{"op":"put","key":"p/4","value":"x","subject":null}' | scribe batch`, 1, "the subject is empty")

	check(`scribe verify p/3 --verifier-key ledger.key --save p.proof --save-value p.txt`, 0, "match the record's commitment")
	salt := s.MustRun(`scribe get p/3 --json | sed 's/.*"salt":"\([^"]*\)".*/\1/'`)
	const offline = "scribe verify --proof p.proof --verifier-key ledger.key --value @p.txt"
	check(offline, 2, "requires --subject and --salt")
	check(offline+" --subject bob --salt "+salt, 5, "commitment")
	check(`scribe verify p/3 --verifier-key ledger.key --latest --value secret --save latest.json`, 0, "without values")
	check(`scribe verify p/3 --verifier-key ledger.key --latest --value public --save latest.json`, 5, "commitment")
	check(`scribe evidence --prefix p/ -o before.json; scribe verify --proof before.json --verifier-key ledger.key p/3 --value secret`, 0, "verified")
	check(`scribe backup ./backup; scribe subject backup keys.ndjson`, 0, "2 copied, 0 removed as erased")

	check(`scribe erase ada`, 1, "permanently erases 3 values (under 2 keys, such as p/3) of the subject ada; nothing was changed")
	check(`scribe erase Ada --yes`, 3, "subject_not_found")
	check(`scribe subject hold ada; scribe erase ada --yes`, 4, "legal hold")
	check(`scribe subject release ada; scribe erase ada --yes --verifier-key ledger.key -o receipt.json`, 0, "generation 1 were destroyed")
	check(`scribe verify --proof receipt.json --verifier-key ledger.key ada`, 0, "verified: ")
	check(`scribe verify --proof receipt.json --verifier-key ledger.key bob`, 5, "does not name the subject bob")
	check(`sed 's/"ada"/"bob"/' receipt.json > forged.json; scribe verify --proof forged.json --verifier-key ledger.key`, 5, "FAIL")
	check(`scribe subject receipt ada --json`, 0, `"complete":true`)
	check(`scribe subject restore keys.ndjson`, 0, "the key store has 1 live key")
	check(`scribe subject list --json > list.ndjson; scribe erase --replay list.ndjson --yes`, 0, "1 subject replayed")
	check(`scribe subject list -o saved.ndjson && cmp list.ndjson saved.ndjson && echo same`, 0, "same")
	check(`scribe subject list -o saved.ndjson --endpoint "${SCRIBE_ENDPOINT/http:/https:}" || cmp list.ndjson saved.ndjson && echo kept`, 0, "kept")
	check(`scribe erase --replay keys.ndjson --yes`, 1, "nothing was changed")

	for _, trust := range []string{"", " --verifier-key ledger.key"} {
		check(`scribe get p/3`+trust, 3, "erased")
		check(`scribe ls p/`+trust+` | awk '{printf "%s ", $3}'`, 0, "erased put erased ")
		check(`scribe get --many p/1 --json`+trust, 0, `"erased":true`)
	}
	check(`scribe verify p/3 --verifier-key ledger.key`, 0, "records the erasure")
	check(offline+" --subject ada --salt "+salt, 0, "verified")
	check(`scribe evidence --prefix p/ -o after.html; scribe verify --proof after.html --verifier-key ledger.key`, 0, "except for 2 proven to be erased")
	check(`scribe export p/`, 0, `"subject":"bob"`)
	check(`scribe audit --verifier-key ledger.key; scribe backup ./backup; scribe audit --verifier-key ledger.key --bucket ./backup`, 0, "")

	check(`scribe put p/3 again`, 4, "subject_required")
	const erasedSeq = `seq=$(scribe history p/3 --json | grep -o '"seq":[0-9]*' | cut -d: -f2 | sort -n | tail -1); `
	check(erasedSeq+`scribe put p/3 new --no-subject --if-match $seq`, 4, "-erased instead of the seq")
	check(erasedSeq+`echo '{"op":"check","key":"p/3","if_match":"'$seq'-erased"} {"op":"put","key":"log","value":""}' |
		scribe batch --verifier-key ledger.key`, 0, "")
	check(erasedSeq+`scribe put p/3 new --no-subject --if-match $seq-erased --verifier-key ledger.key; scribe get p/3`, 0, "new")
	check(`scribe put p/2 inherited --verifier-key ledger.key; scribe get p/2 --json`, 0, `"subject":"bob"`)
	check(`scribe put p/2 public --no-subject; scribe erase bob --yes`, 1, "not erased: the subject's keys have 1 version in plaintext")
	check(`scribe erase bob --yes --accept-plaintext --json --verifier-key ledger.key`, 0, `"plaintext":{"count":1,"complete":true`)
	check(`scribe subject plaintext bob`, 0, "p/2")
	check(`printf 'id,who\n1,ada\n' | scribe import - --key 'q/{id}' --subject-column who`, 0, "1 skipped as erased")
	check(`scribe put r/1 v; scribe watch r/ --from 0 --limit 1 --erasures --verifier-key ledger.key | grep -c 'erasure .* subject '`, 0, "3")

	s.MustRun(`scribe index add own --prefix o/ --field owner --clear owner; scribe put o/1 '{"owner":"o1"}' --subject cy`)
	check(`scribe erase cy --yes`, 0, "not erased: index own keeps in clear any values that the subject's documents had in owner")
	check(`scribe erase cy --yes --json`, 0, `"clear_fields":{"own":["owner"]}`)
	check(`scribe index drop own; scribe erase cy --yes`, 0, "not erased: the dropped index with the id")
}
