package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagGroupKey is the annotation of a flag that holds the title of its group, and the flag's position
// in the command's help.
const flagGroupKey = "help-group"

// A flagGroup names the flags that serve one task.
type flagGroup struct {
	title string
	names string // separated by spaces, in the order of the help
}

var trustGroup = flagGroup{"Trust", "verifier-key state policy signed-answers answer-log"}

// listTrustGroup is the trustGroup of the commands whose result can omit documents.
var listTrustGroup = flagGroup{"Trust", trustGroup.names + " allow-incomplete"}

// flagGroups holds the groups of each command that has many flags, by command path. If a command is
// listed, each of its flags must be in a group.
var flagGroups = map[string][]flagGroup{
	"scribe put": {
		{"Value", "content-type subject no-subject"},
		{"Condition", "if-match if-none-match idempotency-key"},
		trustGroup,
	},
	"scribe get": {
		{"Read", "output many seq as-of-seq as-of-time stale max-staleness bucket"},
		{"Trust", trustGroup.names + " inclusion-only"},
	},
	"scribe books": {
		{"Selection", "records accounts from-time to-time accept bucket"},
		{"Output", "output csv posted separator crlf bom"},
		trustGroup,
	},
	"scribe history": {
		{"Selection", "before from-time to-time op where filter subject-id bucket"},
		{"Output", "values reverse limit after show-cursor"},
		{"Trust", listTrustGroup.names + " inclusion-only"},
	},
	"scribe range": {
		{"Key", "prefix start end index-rows"},
		{"Snapshot", "as-of-seq as-of-time bucket"},
		{"Filter", "where filter from-time to-time op subject-id"},
		{"Output", "keys-only reverse limit after show-cursor"},
		listTrustGroup,
	},
	"scribe index query": {
		{"Query", "eq from to history uncovered"},
		{"Snapshot", "as-of-seq as-of-time bucket"},
		{"Filter", "prefix where filter from-time to-time op subject-id"},
		{"Output", "keys-only reverse limit after show-cursor"},
		listTrustGroup,
	},
	"scribe entries": {
		{"Position", "from after bucket"},
		{"Filter", "prefix where filter from-time to-time op subject-id index-rows"},
		{"Output", "keys-only limit"},
		listTrustGroup,
	},
	"scribe watch": {
		{"Position", "from after"},
		{"Filter", "prefix where filter from-time op subject-id index-rows"},
		{"Output", "keys-only whole-batches erasures expiries limit"},
		trustGroup,
	},
	"scribe forward": {
		{"Receiver", "to to-timeout to-ca-file header-file"},
		{"Progress", "position after skip metrics"},
		{"Selection", "prefix subject-values"},
		trustGroup,
	},
	"scribe import": {
		{"Write", "key prefix dry-run duplicates keep-existing"},
		{"Input Format", "format csv tsv records encoding max-expanded-size"},
		{"Table Row", "header-line columns skip-lines keep-lines last-line repeated-headers totals pad"},
		{"CSV Syntax", "separator no-quotes loose-quotes multiline formula-escapes"},
		{"Column Type", "infer-types types decimal-mark date-order century time-zone"},
		{"Workbook", "sheet numbers date-format zero-results"},
		{"Log", "lines unfinished-line"},
		{"Directory", "all-files secrets"},
		{"Subject", "subject subject-column include-erased skip-expired include-expired"},
		{"Migration", "from source-prefix source-user source-password-file source-ca-file source-cert-file " +
			"source-key-file allow-incomplete print-ion-script"},
	},
	"scribe export": {
		{"Selection", "prefix partial-prefix history subject-values as-of-seq as-of-time bucket"},
		{"Filter", "where filter from-time to-time op subject-id"},
		{"Output", "output dir format csv tsv rows entries by-key"},
		{"Table", "key-column separator bom crlf exact"},
		{"Parquet", "parquet file-size new-origin"},
		listTrustGroup,
	},
	"scribe verify": {
		{"Selection", "seq latest inclusion-only prefix partial-prefix start end value no-value bucket"},
		listTrustGroup,
		{"Proof File", "save save-value proof fingerprint auditor require-erasure subject salt"},
	},
	"scribe evidence": {
		{"Selection", "prefix partial-prefix start end history from-time to-time as-of-time bucket"},
		{"Index", "index eq from to as-of-seq"},
		{"Output", "output no-values total auditor neighbors"},
		listTrustGroup,
	},
	"scribe audit": {
		{"Trust", "verifier-key state policy"},
		{"Source", "bucket data-dir"},
		{"Check", "all no-values answers cosign"},
		{"Monitoring", "follow metrics"},
	},
}

// annotateFlagGroups records flagGroups in the flags of cmd and of its subcommands.
func annotateFlagGroups(cmd *cobra.Command) {
	position := 0
	for _, group := range flagGroups[cmd.CommandPath()] {
		for name := range strings.FieldsSeq(group.names) {
			position++
			// This fails only if the flag does not exist, which a test checks.
			_ = cmd.Flags().SetAnnotation(name, flagGroupKey, []string{group.title, strconv.Itoa(position)})
		}
	}

	for _, sub := range cmd.Commands() {
		annotateFlagGroups(sub)
	}
}

// A flagSection is a list of flags under one heading of the help.
type flagSection struct {
	heading string
	flags   *pflag.FlagSet
}

// listFlagSections returns the flags of cmd by group. Flags without a group come first. The global
// flags, of which --help is one, are listed only for the root.
func listFlagSections(cmd *cobra.Command) []flagSection {
	var own, global []*pflag.Flag
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		isGlobal := flag.Name == "help" || cmd.Root().PersistentFlags().Lookup(flag.Name) == flag
		if isGlobal {
			global = append(global, flag)
		} else {
			own = append(own, flag)
		}
	})
	slices.SortStableFunc(own, func(a, b *pflag.Flag) int {
		_, first := locateFlag(a)
		_, second := locateFlag(b)
		return cmp.Compare(first, second)
	})

	var sections []flagSection
	add := func(heading string, flag *pflag.Flag) {
		if len(sections) == 0 || sections[len(sections)-1].heading != heading {
			flags := pflag.NewFlagSet(heading, pflag.ContinueOnError)
			flags.SortFlags = false
			sections = append(sections, flagSection{heading, flags})
		}
		sections[len(sections)-1].flags.AddFlag(withoutBoolSyntax(flag))
	}
	for _, flag := range own {
		heading, _ := locateFlag(flag)
		add(heading, flag)
	}
	if !cmd.HasParent() {
		for _, flag := range global {
			add("Global Flags", flag)
		}
	}
	return sections
}

// withoutBoolSyntax returns a copy of flag for the help. pflag would follow the name of each switch with
// "[=true|false]", which leaves less room for all descriptions.
func withoutBoolSyntax(flag *pflag.Flag) *pflag.Flag {
	shown := *flag
	if flag.Value.Type() == "bool" {
		shown.Value = struct{ pflag.Value }{flag.Value} // hides the method IsBoolFlag
	}
	return &shown
}

// locateFlag returns the heading under which the help lists flag, and its position. The position of a
// flag without a group is 0.
func locateFlag(flag *pflag.Flag) (heading string, position int) {
	group, isGrouped := flag.Annotations[flagGroupKey]
	if !isGrouped {
		return "Flags", 0
	}
	position, _ = strconv.Atoi(group[1]) // annotateFlagGroups wrote the number.
	return group[0] + " Flags", position
}

// formatFlags returns the help of flags, wrapped at helpWidth.
func formatFlags(flags *pflag.FlagSet) string {
	const columns = helpWidth + 1 // pflag leaves the last column empty.

	hasShorthand := false
	flags.VisitAll(func(flag *pflag.Flag) { hasShorthand = hasShorthand || flag.Shorthand != "" })
	if hasShorthand {
		return flags.FlagUsagesWrapped(columns)
	}

	// pflag always indents by the width of a shorthand. The descriptions can use those columns.
	const unused = len("-o, ")
	var text strings.Builder
	for line := range strings.Lines(flags.FlagUsagesWrapped(columns + unused)) {
		text.WriteString(line[unused:])
	}
	return text.String()
}
