package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/scribe-ledger/scribe/client"
)

// printer writes results to standard output, as text or JSON, and progress to standard error.
type printer struct {
	stdout, stderr io.Writer
	reserved       io.Writer // standard output, once it carries a result; see reserveStdout
	isTerminal     func(any) bool
	json           bool // set by --json
	hasNotedSigned bool
	status         statusLine
}

// canShowProgress reports whether a status line or a progress bar may be drawn.
func (pr *printer) canShowProgress() bool { return !pr.json && pr.isTerminal(pr.stderr) }

// printResult prints doc as JSON if --json is set, and otherwise prints the formatted line.
func (pr *printer) printResult(doc any, format string, args ...any) error {
	if pr.json {
		return json.NewEncoder(pr.stdout).Encode(doc)
	}
	_, err := fmt.Fprintf(pr.stdout, format+"\n", args...)
	return err
}

// startProgress returns functions that update and remove a progress bar measured in bytes. With
// --json, or if standard error is not a terminal, move is nil and end does nothing.
func (pr *printer) startProgress(what string) (move func(done, total int64), end func()) {
	return pr.startProgressWith(what, progressbar.OptionShowBytes(true))
}

// startProgressWith is like startProgress, with custom display options.
func (pr *printer) startProgressWith(what string, count ...progressbar.Option) (move func(done, total int64), end func()) {
	if !pr.canShowProgress() {
		return nil, func() {}
	}
	var bar *progressbar.ProgressBar
	move = func(done, total int64) {
		if bar == nil {
			bar = progressbar.NewOptions64(total, append(count, progressbar.OptionSetWriter(pr.stderr),
				progressbar.OptionSetDescription(what), progressbar.OptionThrottle(100*time.Millisecond),
				progressbar.OptionClearOnFinish(), progressbar.OptionSetPredictTime(true))...)
		}
		_ = bar.Set64(done) // a failure to draw the bar must not stop the command
	}
	return move, func() {
		if bar != nil {
			_ = bar.Finish()
		}
	}
}

var errCannotPrompt = errors.New("nothing was changed: cannot ask for confirmation without a terminal or with --json; " +
	"review the output above and rerun with --yes")

// prompter asks for confirmations and secrets on the terminal.
type prompter struct {
	env  *environment
	conn *connector
	out  *printer
}

// askConfirmation asks a yes/no question on the terminal. Any other answer, or an interrupt, means
// no.
func (pt *prompter) askConfirmation(question string) error {
	if pt.out.json || !pt.env.isTerminal(pt.env.stdin) || !pt.env.isTerminal(pt.out.stdout) {
		return errCannotPrompt
	}
	fmt.Fprintf(pt.out.stdout, "\n%s [y/N] ", question)
	// A read error means no.
	answer, _ := readInterruptibly(pt.env.interrupted, func() (string, error) { return bufio.NewReader(pt.env.stdin).ReadString('\n') })
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer == "y" || answer == "yes" {
		return nil
	}
	return errors.New("nothing was changed")
}

// confirmChange describes what the command will do and to which ledger, and asks for confirmation
// unless yes is set.
func (pt *prompter) confirmChange(yes bool, action string) error {
	if yes {
		return nil
	}
	where := client.DefaultEndpoint
	if len(pt.conn.resolved.endpoints) > 0 {
		where = pt.conn.resolved.endpoints[0]
	}
	err := pt.askConfirmation(fmt.Sprintf("On %s, this command %s. Continue?", where, action))
	if errors.Is(err, errCannotPrompt) {
		return fmt.Errorf("on %s, this command %s; nothing was changed: rerun with --yes to confirm", where, action)
	}
	return err
}

// promptSecret reads a secret from the terminal without echo. It returns "" if it cannot prompt.
func (pt *prompter) promptSecret(question string) (string, error) {
	if pt.out.json || !pt.env.isTerminal(pt.env.stdin) || !pt.env.isTerminal(pt.out.stdout) {
		return "", nil
	}
	fmt.Fprint(pt.out.stdout, question)
	b, err := pt.env.readSecret()
	fmt.Fprintln(pt.out.stdout)
	return strings.TrimSpace(string(b)), err
}
