package main

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

var errNotAsked = errors.New("nothing was changed: there is no terminal to ask on, or --json is given; look at the above, and repeat it with --yes")

// prompter asks for confirmations and secrets on the terminal.
type prompter struct {
	env  *environment
	conn *connector
	out  *printer
}

// confirm asks for a yes on the terminal. Everything else is a no, and so is an interrupt.
func (pt *prompter) confirm(question string) error {
	if pt.out.json || !pt.env.isTerminal(pt.env.stdin) || !pt.env.isTerminal(pt.out.stdout) {
		return errNotAsked
	}
	fmt.Fprintf(pt.out.stdout, "\n%s [y/N] ", question)
	// What cannot be read is no yes.
	answer, _ := await(pt.env.interrupted, func() (string, error) { return bufio.NewReader(pt.env.stdin).ReadString('\n') })
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer == "y" || answer == "yes" {
		return nil
	}
	return errors.New("nothing was changed")
}

// agree says what a command does to which ledger, and asks, unless --yes was given.
func (pt *prompter) confirmChange(yes bool, does string) error {
	if yes {
		return nil
	}
	where := client.DefaultEndpoint
	if len(pt.conn.resolved.endpoints) > 0 {
		where = pt.conn.resolved.endpoints[0]
	}
	err := pt.confirm(fmt.Sprintf("At %s this %s. Go on?", where, does))
	if errors.Is(err, errNotAsked) {
		return fmt.Errorf("at %s this %s; nothing was changed: repeat it with --yes", where, does)
	}
	return err
}

// askSecret asks on a terminal for what is not shown there; without one it is empty.
func (pt *prompter) promptSecret(question string) (string, error) {
	if pt.out.json || !pt.env.isTerminal(pt.env.stdin) || !pt.env.isTerminal(pt.out.stdout) {
		return "", nil
	}
	fmt.Fprint(pt.out.stdout, question)
	b, err := pt.env.readSecret()
	fmt.Fprintln(pt.out.stdout)
	return strings.TrimSpace(string(b)), err
}
