package docs

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A manual maps each command, such as "scribe key add" or "scribe-node", to its --help output.
type manual map[string]string

func readManual(t *testing.T) manual {
	m := manual{}
	for todo := []string{"scribe", "scribe-node"}; len(todo) > 0; todo = todo[1:] {
		words := strings.Fields(todo[0])
		code, help, stderr := e2e.Run(t, nil, words[0], append(words[1:], "--help")...)
		if code != 0 {
			t.Fatalf("%s --help: exit status %d: %s", todo[0], code, stderr)
		}
		m[todo[0]] = help
		for _, line := range m.subcommands(todo[0]) {
			todo = append(todo, todo[0]+" "+strings.Fields(line)[0])
		}
	}
	if m["scribe key add"] == "" {
		t.Fatalf("the commands were not found in:\n%s", m["scribe"])
	}
	return m
}

// section returns the lines below a heading of a command's help.
func (m manual) section(command, heading string) (lines []string) {
	_, text, _ := strings.Cut(m[command], "\n"+heading+":\n")
	text, _, _ = strings.Cut(text, "\n\n")
	for line := range strings.Lines(text) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

// subcommands returns the lines of all command groups in a command's help.
func (m manual) subcommands(command string) (lines []string) {
	for _, heading := range regexp.MustCompile(`(?m)^(\w+ Commands):$`).FindAllStringSubmatch(m[command], -1) {
		lines = append(lines, m.section(command, heading[1])...)
	}
	return lines
}

// hasFlag reports whether a command accepts a flag, according to its help and the global flags.
func (m manual) hasFlag(command, flag string) bool {
	lists := regexp.MustCompile(`(?m)^[\w ]*Flags:\n(  .*\n)+`).FindAllString(m[command], -1)
	if command != "scribe-node" {
		lists = append(lists, regexp.MustCompile(`(?m)^Global Flags:\n(  .*\n)+`).FindString(m["scribe"]))
	}

	// A deeper line continues a description, which may mention the flag of another command.
	declaration := regexp.MustCompile(`(?m)^ {2,6}(-\w, )?` + regexp.QuoteMeta(flag) + ` `)
	return slices.ContainsFunc(lists, declaration.MatchString)
}

// findMistakes returns the commands and flags in a shell line that do not exist.
func (m manual) findMistakes(line string) (wrong []string) {
	line = regexp.MustCompile(`'[^']*'|"[^"]*"| #.*`).ReplaceAllString(line, " _")
	for _, call := range regexp.MustCompile(`(?:^|[ (]|\.bin/)(scribe(?:-node)?) ([^|;&)]*)`).FindAllStringSubmatch(line, -1) {
		command, words := call[1], strings.Fields(call[2])
		for len(words) > 0 && m[command+" "+words[0]] != "" {
			command, words = command+" "+words[0], words[1:]
		}
		if len(words) > 0 && !strings.ContainsAny(words[0][:1], "-_>") && m.subcommands(command) != nil {
			wrong = append(wrong, command+" "+words[0])
		}
		for _, word := range words {
			if word == "--" {
				break
			}
			flag, _, _ := strings.Cut(word, "=")
			if strings.HasPrefix(flag, "--") && !m.hasFlag(command, flag) {
				wrong = append(wrong, command+" "+flag)
			}
		}
	}
	return wrong
}

// prepare sets up the state that a command's examples assume.
func prepare(s *e2e.Sample, command string) {
	const (
		writeRules = `echo '{"records":"transfers/","accounts":[{"prefix":"wallets/","unit":"EUR"}]}' > rules.json`
		openBook   = writeRules + "; scribe put wallets/ann 100; scribe accounts set rules.json"
	)
	switch strings.TrimPrefix(command, "scribe ") {
	case "accounts set":
		s.MustRun(writeRules)
	case "accounts", "accounts show", "accounts drop", "accounts limit", "accounts freeze", "accounts unfreeze", "holds", "holds reserve":
		s.MustRun(openBook)
	case "sweep":
		s.MustRun("scribe pay transfers/1 accounts/bank accounts/shop 100")
	case "accounts close":
		s.MustRun(openBook + "; scribe pay transfers/payout wallets/ann wallets/bank 100")
	case "holds increase", "holds capture", "holds void", "holds list", "holds expire":
		s.MustRun(openBook + "; scribe holds reserve transfers/7 wallets/ann 50 --for 1s")
		s.MustRun("sleep 2") // The hold's deadline and the node's Date header both count whole seconds.
	case "init member", "init rehearsal":
		s.MustRun("scribe init --name payments --nodes 10.0.0.1 --archive s3://acme-archive/payments --key-store s3://acme-keys/payments --no-store-check")
	case "certs node", "certs client", "certs operator":
		s.MustRun("scribe certs ca")
	case "context use", "context remove", "context list":
		s.MustRun("scribe context add local")
	case "key list", "key rotate", "key revoke":
		s.MustRun("scribe key add alice --role admin --to alice-access.key; scribe login --access-key-file alice-access.key; scribe key add orders --role writer")
	case "index list", "index status", "index query", "index rebuild", "index drop":
		s.MustRun(`scribe put transfers/1 '{"customer":{"id":42}}'; scribe index add by-customer --field customer.id`)
	case "trust", "trust show", "trust forget", "trust accept-loss":
		s.MustRun("scribe put greeting hello; scribe verify greeting")
	case "fsck", "region tail":
		s.Stop()
	case "key recover":
		s.MustRun("scribe key add alice --role admin --to alice-access.key")
		fallthrough
	case "recover":
		s.Stop()
		s.MustRun("mkdir -p /var/lib; mv scribe-data /var/lib/scribe")
	case "disaster declare-lost", "disaster done":
		s.MustRun("scribe backup backup")
		s.Process = e2e.Start(s.T, e2e.Options{Args: []string{"--restore-from", s.Work + "/backup"}})
		s.Env = append(s.Env, "SCRIBE_ENDPOINT="+s.URL(""))
	case "readers":
		s.Process = e2e.Start(s.T, e2e.Options{Env: append(e2e.SmallFiles(), "SCRIBE_ACCESS_READ_LOG_FILE="+s.Work+"/reads.log")})
		s.Env = append(s.Env, "SCRIBE_ENDPOINT="+s.URL(""))
		s.MustRun("scribe put greeting hello; scribe get greeting; until test -s reads.log; do sleep 0.01; done")
	case "tier copy":
		s.MustRun("scribe seal; scribe tier; mkdir -p /mnt/archive")
	case "region failover":
		s.LoseRegion()
	case "subject rotate-master":
		s.MustRun("scribe put k v --subject ann")
		masterKeyFileOf(s.Process).AddKey(s.Process)
	case "transfer", "demote":
		s.AddMember(2, false)
	case "leave":
		s.AddMember(3, true)
	case "promote":
		s.AddMember(4, true)
	}
}

// TestHelpExamples checks the commands and flags in all help examples. For each command, it also
// runs the examples up to the first that invokes the command, with and without --json.
func TestHelpExamples(t *testing.T) {
	m := readManual(t)
	if wrong := m.findMistakes("date | scribe put k --nope && scribe key ad"); len(wrong) != 2 {
		t.Errorf("want two mistakes, found %q", wrong)
	}
	ran, all := 0, 0
	for _, command := range slices.Sorted(maps.Keys(m)) {
		examples := m.section(command, "Examples")
		for _, line := range examples {
			if wrong := m.findMistakes(line); wrong != nil {
				t.Errorf("%s --help: %s: %q does not exist", command, line, wrong)
			}
		}
		own := slices.IndexFunc(examples, func(line string) bool { return strings.Contains(line, command) })
		if own < 0 {
			t.Errorf("%s --help has no example of it", command)
			continue
		}
		if command == "scribe recover" { // its first example prompts on a terminal
			examples, all = examples[1:], all+1
		}
		ran, all = ran+own+1, all+len(examples)
		ready := func(t *testing.T) *e2e.Sample {
			t.Parallel()
			s := e2e.NewSample(t, e2e.ErasureFor(t, examples[:own+1])...)
			prepare(s, command)
			for _, line := range examples[:own] {
				s.MustRun(line)
			}
			return s
		}
		t.Run(command, func(t *testing.T) { ready(t).MustRun(examples[own]) })
		if command != "scribe-node" {
			t.Run(command+" json", func(t *testing.T) { wantJSON(ready(t), examples[own]) })
		}
	}
	t.Logf("%d commands with %d lines of examples, of which %d run", len(m), all, ran)
}

// TestHelpTopicExamples checks the commands and flags in the examples of the help topics.
func TestHelpTopicExamples(t *testing.T) {
	m := readManual(t)
	topics := m.section("scribe", "Help Topics")
	if len(topics) == 0 {
		t.Fatalf("the topics were not found in:\n%s", m["scribe"])
	}

	for _, summary := range topics {
		topic := strings.Fields(summary)[0]
		_, text, _ := e2e.Run(t, nil, "scribe", "help", topic)
		examples := manual{topic: text}.section(topic, "Examples")
		if len(examples) == 0 {
			t.Errorf("scribe help %s has no example", topic)
		}
		for _, line := range examples {
			if wrong := m.findMistakes(line); wrong != nil {
				t.Errorf("scribe help %s: %s: %q does not exist", topic, line, wrong)
			}
		}
	}
}

// wantJSON runs a line with --json, which must either print JSON or reject the flag.
func wantJSON(s *e2e.Sample, line string) {
	s.T.Helper()
	if strings.HasPrefix(line, "scribe gateway ") { // It runs until it is stopped.
		if out := s.MustRun(line + " --json"); !strings.HasPrefix(out, `{"url":`) {
			s.T.Errorf("%s --json printed %s", line, out)
		}
		return
	}
	if strings.HasPrefix(line, "scribe forward ") { // It only logs, and always as JSON.
		wantJSONLines(s, line, s.MustRun(line+" --json"))
		return
	}
	code, out := s.Try(`scribe() { command scribe --json "$@" | tee -a printed; }; ` + line)
	printed, err := os.ReadFile(filepath.Join(s.Work, "printed"))
	if len(printed) == 0 && strings.Contains(out, "--json") {
		s.T.Log("rejected: ", out)
		return
	}
	if code != 0 || err != nil || len(printed) == 0 {
		s.T.Fatalf("%s: exit status %d, %v\n%s", line, code, err, out)
	}
	wantJSONLines(s, line, string(printed))
}

func wantJSONLines(s *e2e.Sample, line, printed string) {
	s.T.Helper()
	for object := range strings.Lines(printed) {
		if json.Unmarshal([]byte(object), new(map[string]any)) != nil {
			s.T.Fatalf("%s printed a line that is not a JSON object: %s", line, object)
		}
	}
}
