package main

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

var (
	heading     = regexp.MustCompile(`^[A-Z][a-z]+( [A-Z][a-z]+)?:$`)
	commandList = regexp.MustCompile(`(?m)^[A-Z][a-z]+ Commands:\n(  .*\n)+`)
	commandLine = regexp.MustCompile(`(?m)^  (\S+) +(.*)$`)
	flagLine    = regexp.MustCompile(`^ +(-\S+(?: \S+)*?)(?: +(SCRIBE_\w+) +|  +)(.*)$`)
	nodeFlag    = regexp.MustCompile(`(?m)^  (--[a-z-]+)`)
	nodeCommand = regexp.MustCompile(`(?m)^  scribe-node ([a-z]+)`)
)

// addHelp adds man pages and completions. They come from the programs themselves, built for this machine.
func (b *builder) addHelp(files tree) error {
	dir, err := b.compile(runtime.GOOS + "/" + runtime.GOARCH)
	if err != nil {
		return err
	}
	ask := func(words ...string) (string, error) { return output(dir, []string{}, dir+words[0], words[1:]...) }
	if err := b.addPages(files, ask, []string{"scribe"}, "work with a Scribe Ledger"); err != nil {
		return err
	}
	usage, err := ask("scribe-node", "--help")
	if err != nil {
		return err
	}
	b.addPage(files, "scribe-node", 1, "run one node of a Scribe Ledger", roff(usage))
	b.addPage(files, "scribe.toml", 5, "configuration of scribe-node", ".nf\n"+escape(string(files[docDir+"docs/reference/scribe.example.toml"]))+".fi\n")

	var words []string
	for _, m := range slices.Concat(nodeCommand.FindAllStringSubmatch(usage, -1), nodeFlag.FindAllStringSubmatch(usage, -1)) {
		words = append(words, m[1])
	}
	slices.Sort(words)
	for _, shell := range []struct{ name, file, node string }{
		{"bash", "share/bash-completion/completions/%s", "complete -o default -W '%s' scribe-node\n"},
		{"zsh", "share/zsh/site-functions/_%s", "#compdef scribe-node\ncompadd -- %s\n_files\n"},
		{"fish", "share/fish/vendor_completions.d/%s.fish", "complete -c scribe-node -a '%s'\n"},
	} {
		script, err := ask("scribe", "completion", shell.name)
		if err != nil {
			return err
		}
		files[fmt.Sprintf(shell.file, "scribe")] = []byte(script)
		files[fmt.Sprintf(shell.file, "scribe-node")] = fmt.Appendf(nil, shell.node, strings.Join(slices.Compact(slices.Clone(words)), " "))
	}
	return nil
}

// addPages adds the pages of a command and of all commands below it.
func (b *builder) addPages(files tree, ask func(...string) (string, error), command []string, summary string) error {
	help, err := ask(slices.Concat(command, []string{"--help"})...)
	if err != nil {
		return err
	}
	b.addPage(files, strings.Join(command, "-"), 1, summary, roff(help))
	for _, m := range commandLine.FindAllStringSubmatch(strings.Join(commandList.FindAllString(help, -1), ""), -1) {
		if err := b.addPages(files, ask, slices.Concat(command, m[1:2]), m[2]); err != nil {
			return err
		}
	}
	return nil
}

func (b *builder) addPage(files tree, name string, section int, summary, body string) {
	files[fmt.Sprintf("share/man/man%d/%s.%[1]d.gz", section, name)] = compress(fmt.Appendf(nil, `.TH %s %d %s "Scribe Ledger"
.nh
.ad l
.SH NAME
%s \- %s
.SH DESCRIPTION
%s.SH SEE ALSO
.BR scribe (1),
.BR scribe\-node (1),
.BR scribe.toml (5)
`, strings.ToUpper(name), section, b.time.Format("2006-01-02"), name, escape(summary), body))
}

// roff sets a help text: headings become sections, flags a list, and other indented lines stay as they are.
func roff(help string) string {
	var out strings.Builder
	for line := range strings.SplitSeq(strings.TrimSpace(help), "\n") {
		switch flag := flagLine.FindStringSubmatch(line); {
		case line == "":
			out.WriteString(".PP\n")
		case heading.MatchString(line):
			fmt.Fprintf(&out, ".SH %s\n", strings.ToUpper(strings.TrimSuffix(line, ":")))
		case flag != nil:
			fmt.Fprintf(&out, ".TP\n\\fB%s\\fR\n%s\n", escape(strings.TrimSuffix(flag[1]+", $"+flag[2], ", $")), escape(flag[3]))
		case line[0] == ' ' || line[0] == '\t':
			fmt.Fprintf(&out, ".nf\n%s\n.fi\n", escape(strings.TrimPrefix(line, "  ")))
		default:
			out.WriteString(escape(line) + "\n")
		}
	}
	return strings.NewReplacer(".fi\n.nf\n", "", ".PP\n.SH", ".SH").Replace(out.String())
}

// escape keeps roff from taking text for requests, and from changing the characters that a shell needs as they are.
func escape(text string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`, "\n.", "\n\\&.").Replace("\n" + text)[1:]
}
