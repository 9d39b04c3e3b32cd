package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A fileWriter is a row of "Files that commands write" in docs/reference/cli.md.
type fileWriter struct {
	name      string // as listFileParameters returns it; a flag alone stands for every command that has it
	line      string // writes the file $F
	extension string // of $F, unless it is .json
	mode      string // of a new file
	isPrivate bool   // a state or key file, as opposed to a result
	mustBeNew bool
}

// forwardOnce runs a forwarder until it has started and has a position, or has failed.
const forwardOnce = `log=$(mktemp)
	scribe forward orders/ --to $RECEIVER --verifier-key ../ledger.pub --position $F 2>$log & pid=$!
	while kill -0 $pid && ! { grep -q forwarding $log && test -s $F; }; do sleep 0.05; done
	kill $pid || true; wait $pid`

var fileWriters = []fileWriter{
	{name: "get --output", line: "scribe get greeting -o $F", mode: "644"},
	{name: "get --output", line: "scribe get greeting --json -o $F", mode: "644"},
	{name: "export --output", line: "scribe export orders/ --format json -o $F", mode: "644"},
	{name: "verify --save", line: "scribe verify greeting --save $F", mode: "644"},
	{name: "verify --save", line: "scribe verify --prefix orders/ --save $F", mode: "600"},
	{name: "verify --save-value", line: "scribe verify greeting --save-value $F", mode: "644"},
	{name: "erase --output", line: "scribe erase ada --yes -o $F", mode: "600"},
	{name: "subject receipt --output", line: "scribe subject receipt ada -o $F", mode: "600"},
	{name: "evidence --output", line: "scribe evidence --prefix orders/ -o $F", mode: "600"},
	{name: "statement --output", line: "scribe statement accounts/ann --csv -o $F", extension: ".csv", mode: "600"},
	{name: "books --output", line: "scribe books --accounts accounts/ --records transfers/ --csv -o $F", extension: ".csv", mode: "600"},
	{name: "subject list --output", line: "scribe subject list -o $F", mode: "600"},
	{name: "subject backup", line: "scribe subject backup $F", mode: "600"},
	{name: "debug", line: "scribe debug --cpu-seconds 0 $F", mode: "600", mustBeNew: true},
	{name: "region tail", line: "scribe region tail ../stopped $F --from-seq 0", mode: "600", mustBeNew: true},

	{name: "--state", line: "scribe put n 1; scribe get n --verifier-key ../ledger.pub --state $F", isPrivate: true},
	{name: "audit --state", line: "scribe audit --verifier-key ../ledger.pub --state $F", isPrivate: true},
	{name: "forward --position", line: forwardOnce, isPrivate: true},
	{name: "fsck --incremental", line: "scribe fsck --bucket ../backup --incremental $F", isPrivate: true},
	{name: "key rotate --to", line: "scribe key rotate app --overlap 0s --to $F", isPrivate: true},
	{name: "key add --to", line: "scribe key add k$$ --role reader --to $F", isPrivate: true, mustBeNew: true},
	{name: "key recover --to", line: "scribe key recover ../stopped --to $F", isPrivate: true, mustBeNew: true},
	{name: "key new", line: "scribe key new $F", isPrivate: true, mustBeNew: true},
	{name: "signing keygen", line: "scribe signing keygen example.com $F", isPrivate: true, mustBeNew: true},
	{name: "audit keygen --to", line: "scribe audit keygen example.com --to $F", isPrivate: true, mustBeNew: true},
}

// otherFileParameters are only read, apart from the answer log, which is only appended to.
var otherFileParameters = []string{
	"--access-key-file", "--answer-log", "--auditor", "--ca-file", "--cert-file", "--cert-key-file", "--config",
	"--former-access-key-file", "--policy", "--source-ca-file", "--source-cert-file", "--source-key-file",
	"--source-password-file", "--verifier-key", "audit --cosign", "batch", "erase", "erase --replay", "import", "pay",
	"put", "readers", "signing rotate --to", "subject restore", "verify", "verify --proof",
	"forward --header-file", "forward --to-ca-file", "accounts set", "holds capture",
	"audit keygen", "evidence", "holds expire", // Their usage repeats a flag.
}

func TestEveryFileParameterIsListed(t *testing.T) {
	t.Parallel()
	listed := slices.Clone(otherFileParameters)
	for _, w := range fileWriters {
		listed = append(listed, w.name)
	}
	found := listFileParameters(t)
	if len(found) < len(listed) {
		t.Fatalf("the help has only %q", found)
	}
	for _, name := range found {
		_, flag, _ := strings.Cut(name, " --")
		if !slices.Contains(listed, name) && !slices.Contains(listed, "--"+flag) {
			t.Errorf("scribe %s names a file; add it to fileWriters, or to otherFileParameters if it is only read", name)
		}
	}
}

var (
	fileArgument = regexp.MustCompile(`^\n.*FILE`)
	fileFlag     = regexp.MustCompile(`(?m)^ {2,6}(?:-\w, )?(--[\w-]+) \w*FILE`)
	commandList  = regexp.MustCompile(`Commands:\n((?:  .*\n)+)`)
)

// listFileParameters returns "COMMAND" for each command whose usage has a FILE, and "COMMAND --FLAG"
// for each such flag.
func listFileParameters(t *testing.T, command ...string) (names []string) {
	_, help, _ := e2e.Run(t, nil, "scribe", slices.Concat(command, []string{"--help"})...)
	_, help, _ = strings.Cut(help, "Usage:")
	name := strings.Join(command, " ")
	if fileArgument.MatchString(help) {
		names = append(names, name)
	}
	for _, flag := range fileFlag.FindAllStringSubmatch(help, -1) {
		names = append(names, name+" "+flag[1])
	}
	for _, list := range commandList.FindAllStringSubmatch(help, -1) {
		for line := range strings.Lines(list[1]) {
			names = append(names, listFileParameters(t, slices.Concat(command, strings.Fields(line)[:1])...)...)
		}
	}
	return names
}

func TestFileWriters(t *testing.T) {
	t.Parallel()
	s := e2e.NewSample(t, e2e.ErasureFor(t, "subject")...)
	s.MustRun(`scribe checkpoint --verifier-key > ledger.pub
		scribe put p/1 secret --subject ada; scribe erase ada --yes
		scribe pay transfers/first accounts/bank accounts/ann 100
		scribe key add admin --role admin --to admin.key`)
	s.Env = append(s.Env, "SCRIBE_KEY_FROM="+filepath.Join(s.Work, "admin.key"))
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	s.Env = append(s.Env, "RECEIVER="+receiver.URL)
	s.MustRun(`scribe key add app --role reader; scribe backup ./backup; cp -a scribe-data stopped`)
	for _, w := range fileWriters {
		for situation, script := range w.scripts() {
			const prelude = `umask 022; cd $(mktemp -d); write() { F=$1; %s; }; rejects() { if write $1; then exit 1; fi; }; set -x; `
			script = strings.ReplaceAll(script, ".json", cmp.Or(w.extension, ".json"))
			if code, out := s.Try(fmt.Sprintf(prelude, w.line) + script); code != 0 {
				t.Errorf("%s, with %s:\n%s", w.line, situation, out)
			}
		}
	}
}

// scripts returns the shell scripts that must succeed for w, by the situation that they test.
func (w fileWriter) scripts() map[string]string {
	scripts := make(map[string]string)
	if w.isPrivate {
		scripts["a new file"] = `write f.json; test -s f.json; test $(stat -c %a f.json) = 600`
		scripts["-"] = `rejects -; test -z "$(ls -A)"`
		scripts["a named pipe"] = `mkfifo f.json; rejects f.json; test -p f.json; test $(ls -A) = f.json`
	} else {
		scripts["a new file"] = `write f.json; test -s f.json; test $(stat -c %a f.json) = ` + w.mode
		// The report must not be mixed with the result, which therefore starts and ends like the file.
		scripts["-"] = `write f.json; write - > out; test ! -e ./-; cmp -n 1 out f.json
			if grep -qI . f.json; then test $(wc -l < out) = $(wc -l < f.json); fi`
		scripts["a named pipe"] = `mkfifo f.json; timeout 60 cat f.json > out & write f.json; test -p f.json; wait $!; test -s out`
		scripts["a process substitution"] = `write >(cat > out); wait $!; test -s out`
		scripts["the null device"] = `write /dev/null; test -c /dev/null; test -z "$(ls -A)"`
	}
	if w.mustBeNew {
		scripts["an existing file"] = `echo old > f.json; rejects f.json; test $(cat f.json) = old`
		return scripts
	}
	scripts["a link"] = `mkdir d; ln -s d/f.json link.json; write link.json; write link.json
		test -L link.json; test -s d/f.json; test $(ls -A | wc -l) = 2`
	if !w.isPrivate {
		scripts["a link to a descriptor"] = `ln -s /dev/fd/3 f.json; write f.json 3> out; test -L f.json; test -s out`
	}
	if os.Geteuid() == 0 {
		scripts["a user's file"] = `write f.json; chown 4001:4002 f.json; write f.json; test $(stat -c %u:%g f.json) = 4001:4002`
		scripts["a user's link to root's file"] = `write f.json; cp f.json old; ln -s f.json link.json; chown -h 4001 link.json
			rejects link.json; cmp f.json old`
	}
	return scripts
}

// Root's audit keeps the catalog of another user's state file, and leaves it usable for that user.
func TestRootKeepsAUsersCatalog(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	e2e.NewSample(t).MustRun(`scribe checkpoint --verifier-key >ledger.pub
		audit() { scribe audit --verifier-key ledger.pub --state state "$@"; }
		audit; rm -r state.catalog; chown 4001:4002 state
		scribe put catalog/1 v; scribe seal; audit --all
		test -n "$(ls state.catalog)"; test "$(find state.catalog -printf '%U:%G\n' | sort -u)" = 4001:4002
		rm -r state.catalog; mkdir elsewhere; ln -s elsewhere state.catalog
		audit --all 2>warning; grep -q 'keeps no catalog' warning; test -z "$(ls elsewhere)"`)
}

// The names of these files follow from a directory, so fileWriters cannot have them.
func TestLinkedCertificatesAndLogin(t *testing.T) {
	t.Parallel()
	e2e.NewSample(t).MustRun(`mkdir certs scribe safe
		ln -s ../safe/ca-key.pem certs/; scribe certs ca --overwrite; test -L certs/ca-key.pem
		ln -s ../safe/login.json scribe/; scribe context add local $SCRIBE_ENDPOINT; scribe context use local
		test -L scribe/login.json; test "$(stat -c %a safe/* | xargs)" = '600 600'`)
}
