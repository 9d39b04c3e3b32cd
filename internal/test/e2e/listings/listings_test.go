//go:build upgrade

package listings

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A listing is a command line whose output is compared, both as text and with --json.
type listing struct {
	line   string
	status int
	// isLive is set if the output has figures that change while the node is idle, such as its uptime.
	isLive bool
	// textFlag is the flag with which the current version prints the release's text. JSON needs none.
	textFlag string
}

const (
	asTenant = " --access-key-file shop.key"
	verified = " --verifier-key ledger.key"
)

var listings = []listing{
	{line: "history shop/orders/1"},
	{line: "history shop/orders/3 --reverse"},
	{line: "history shop/orders/1 --values" + verified},
	{line: "history shop/balance"},
	{line: "history shop/balance" + asTenant + verified},
	{line: "history shop/users/bob"},
	{line: "history absent", status: 1},
	{line: "range"},
	{line: "range shop/ --keys-only --reverse --limit 3"},
	{line: "range shop/" + asTenant + verified},
	{line: "range shop/orders/ --where customer:c1"},
	{line: "entries --limit 30"},
	{line: "entries --prefix shop/" + verified},
	{line: "watch shop/ --from 0 --limit 10"},
	{line: "watch shop/ --from 0 --limit 10" + asTenant + verified},
	{line: "watch shop/users/ --from 0 --limit 5 --erasures"},
	{line: "export shop/orders/"},
	{line: "readers shop/orders/2 reads.log"},
	{line: "statement shop/balance" + verified, textFlag: "--entries"},
	{line: "statement bank/accounts/ann" + verified, textFlag: "--entries"},
	{line: "books --accounts bank/accounts/ --records bank/transfers/" + verified},
	{line: "index list"},
	{line: "index status"},
	{line: "index query by-customer --eq c1"},
	{line: "index query by-customer --eq c1 --history" + asTenant + verified},
	{line: "index query absent --eq 1", status: 1},
	{line: "key list"},
	{line: "key list" + asTenant, status: 1},
	{line: "tenant list"},
	{line: "tenant show shop"},
	{line: "subject list"},
	{line: "subject list --held"},
	{line: "subject show cy --tenant shop"},
	{line: "subject records ann" + asTenant},
	{line: "subject plaintext ann --tenant shop"},
	{line: "disaster"},
	{line: "context list"},
	{line: "trust show"},
	{line: "checkpoint", isLive: true},
	{line: "members", isLive: true},
	{line: "status", isLive: true},
	{line: "upgrade", isLive: true},
	{line: "region", isLive: true},
	{line: "store", isLive: true},
	{line: "tier status", isLive: true},
	{line: "inspect --bucket archive", isLive: true},
}

// uncompared has the commands that look like listings but are not compared, each with the reason.
var uncompared = map[string]string{
	"tamper-demo": "it explains a demonstration to a person",
	"reconcile":   "it needs a cluster that has failed over",
}

func TestListings(t *testing.T) {
	l := startLedger(t)
	for _, c := range listings {
		t.Run(c.line, func(t *testing.T) {
			l.compare(t, c, diffText)
			c.line, c.textFlag = c.line+" --json", ""
			l.compare(t, c, diffJSON)
		})
	}
	t.Run("every listing is compared", func(t *testing.T) {
		commands := l.findListingCommands(t)
		if !slices.Contains(commands, "index list") {
			t.Fatalf("the search for commands has found only %q", commands)
		}
		for _, command := range commands {
			isCompared := slices.ContainsFunc(listings, func(c listing) bool { return strings.HasPrefix(c.line+" ", command+" ") })
			if !isCompared && uncompared[command] == "" {
				t.Errorf("the release has scribe %s; add it to listings", command)
			}
		}
	})
}

// compare runs both versions of a command. diff returns what has changed between their outputs, or "".
func (l *ledger) compare(t *testing.T, c listing, diff func(released, current string, isLive bool) string) {
	t.Helper()
	args := strings.Fields(c.line)
	var released, current result
	e2e.Eventually(t, func() string {
		released = l.run(t, *e2e.Older, args...)
		current = l.run(t, e2e.BinDir(), strings.Fields(c.line+" "+c.textFlag)...)
		if !c.isLive {
			return ""
		}
		// The node may have changed its state in between, which a second run of the release shows.
		return diff(released.stdout, l.run(t, *e2e.Older, args...).stdout, true)
	})
	t.Logf("scribe %s\n%s", c.line, released.stdout)
	if released.status != c.status || c.status == 0 && released.stdout == "" {
		t.Fatalf("the released scribe %s lists nothing, or does not exit with %d: %+v", c.line, c.status, released)
	}
	if current.status != released.status {
		t.Fatalf("scribe %s exits with %d instead of %d: %s", c.line, current.status, released.status, current.stderr)
	}
	if change := diff(released.stdout, current.stdout, c.isLive); change != "" {
		t.Errorf("scribe %s: %s; it now prints\n%s", c.line, change, current.stdout)
	}
}

// findListingCommands returns the released commands below path whose summary starts with "List" or "Show".
func (l *ledger) findListingCommands(t *testing.T, path ...string) (commands []string) {
	completions := l.run(t, *e2e.Older, slices.Concat([]string{"__complete", "help"}, path, []string{""})...)
	for line := range strings.Lines(completions.stdout) {
		name, summary, isCommand := strings.Cut(line, "\t")
		if !isCommand {
			continue
		}
		command := append(slices.Clone(path), name)
		if strings.HasPrefix(summary, "List ") || strings.HasPrefix(summary, "Show ") {
			commands = append(commands, strings.Join(command, " "))
		}
		commands = append(commands, l.findListingCommands(t, command...)...)
	}
	return commands
}

// figure matches a word with a digit or in base64, and the unit if it is a size.
var figure = regexp.MustCompile(`\S*[\d=]\S*( [KMGT]?i?B\b)?`)

// diffText requires identical text. In live output, figures and the widths of columns may differ.
func diffText(released, current string, isLive bool) string {
	before, after := strings.Split(released, "\n"), strings.Split(current, "\n")
	for i := range min(len(before), len(after)) {
		isSame := before[i] == after[i]
		if isLive {
			isSame = slices.Equal(maskFigures(before[i]), maskFigures(after[i]))
		}
		if !isSame {
			return fmt.Sprintf("line %d was %q, and is %q", i+1, before[i], after[i])
		}
	}
	if len(before) != len(after) {
		return fmt.Sprintf("there were %d lines, and are %d", len(before), len(after))
	}
	return ""
}

// maskFigures returns the words of a line, with "#" for each figure.
func maskFigures(line string) []string { return strings.Fields(figure.ReplaceAllString(line, "#")) }

// diffJSON requires the same sequence of documents, whose objects may have more fields. In live output,
// only the types of values must be the same.
func diffJSON(released, current string, isLive bool) string {
	before, err := decodeAll(released)
	if err != nil {
		return "the released output is not JSON: " + err.Error()
	}
	after, err := decodeAll(current)
	if err != nil {
		return "the output is not JSON: " + err.Error()
	}
	return diffValue("output", before, after, isLive)
}

func decodeAll(text string) (documents []any, _ error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	for {
		var document any
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}

func diffValue(path string, before, after any, isLive bool) string {
	changed := fmt.Sprintf("%s was %v, and is %v", path, before, after)
	if reflect.TypeOf(before) != reflect.TypeOf(after) {
		return changed
	}
	switch before := before.(type) {
	case map[string]any:
		for name, value := range before {
			now, exists := after.(map[string]any)[name]
			if !exists {
				return path + "." + name + " is gone"
			}
			if change := diffValue(path+"."+name, value, now, isLive); change != "" {
				return change
			}
		}
	case []any:
		now := after.([]any)
		if len(now) != len(before) {
			return fmt.Sprintf("%s had %d elements, and has %d", path, len(before), len(now))
		}
		for i := range before {
			if change := diffValue(fmt.Sprintf("%s[%d]", path, i), before[i], now[i], isLive); change != "" {
				return change
			}
		}
	default:
		if before != after && !isLive {
			return changed
		}
	}
	return ""
}
