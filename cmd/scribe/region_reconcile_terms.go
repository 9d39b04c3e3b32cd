package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// lostTerms counts the changes of terms that are not in effect among the skipped writes.
const lostTerms reconcile.State = "terms_change"

// printTermsChanges lists the lost changes of terms. In JSON, the rows have them, so it only warns of those
// that are not in effect.
func (r *reconcileCmd) printTermsChanges(rows []*reconcile.Row) error {
	if len(rows) == 0 {
		return nil
	}

	if r.out.json {
		for _, row := range rows {
			if !row.Terms.IsInEffect() {
				r.printWarning("a change of terms on the old members: %s", describeTermsChange(row))
			}
		}
		return nil
	}

	out := &humanize.Printer{W: r.out.stdout}
	out.Printf("LOST CHANGES OF TERMS, oldest first. Until a freeze or a limit is in effect, money can leave its account.\n")
	for _, row := range rows {
		out.Printf("  %s\n", humanize.Line(describeTermsChange(row)))
	}
	out.Printf("\n")
	return out.Err
}

func describeTermsChange(row *reconcile.Row) string {
	request := row.Terms.Request
	var changed []string
	for _, term := range [][2]string{{"min", string(request.Min)}, {"max", string(request.Max)}, {"state", request.State}} {
		if term[1] != "" {
			changed = append(changed, term[0]+"="+term[1])
		}
	}

	text := fmt.Sprintf("%s %s at %s", humanize.Key(row.Key()), strings.Join(changed, " "), row.Time.Format(time.RFC3339))
	if row.Principal != "" {
		text += " by " + humanize.Key(row.Principal)
	}

	switch row.Terms.Status {
	case reconcile.TermsRestored:
		return text + ": restored"
	case reconcile.TermsRepeated:
		return text + ": in effect, because it was repeated"
	case reconcile.TermsPending:
		return text + ": NOT in effect; --append restores it"
	case reconcile.TermsNeedsRules:
		return text + ": NOT in effect, because the account's book has no decided_by here; repeat the lost rules, and then this command"
	}
	return text + ": NOT in effect, and CONFLICTS with this ledger; repeat it with: " + termsCommands(row.Key(), request)
}

// termsCommands returns the shell commands that make a change of terms.
func termsCommands(key string, request terms.Request) string {
	var commands []string
	account := humanize.ShellWord(key)

	// The state comes first, because a freeze is the most urgent.
	if request.Reopen {
		commands = append(commands, "scribe accounts unfreeze "+account+" --reopen")
	}
	switch {
	case request.State == terms.Frozen.String():
		commands = append(commands, "scribe accounts freeze "+account)
	case request.State == terms.Closed.String():
		commands = append(commands, "scribe accounts close "+account)
	case request.State == terms.Open.String() && !request.Reopen:
		commands = append(commands, "scribe accounts unfreeze "+account)
	}

	var bounds string
	if request.Min != "" {
		bounds += " --min=" + string(request.Min)
	}
	if request.Max != "" {
		bounds += " --max=" + string(request.Max)
	}
	if bounds != "" {
		commands = append(commands, "scribe accounts limit "+account+bounds)
	}
	return strings.Join(commands, " && ")
}
