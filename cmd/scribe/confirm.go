package main

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

var errNotAsked = errors.New("nothing was changed: there is no terminal to ask on, or --json is given; look at the above, and repeat it with --yes")

// confirm asks for a yes on the terminal. Everything else is a no, and so is an interrupt.
func (a *app) confirm(question string) error {
	if a.json || !a.isTerminal(a.stdin) || !a.isTerminal(a.stdout) {
		return errNotAsked
	}
	fmt.Fprintf(a.stdout, "\n%s [y/N] ", question)
	// What cannot be read is no yes.
	answer, _ := await(a.interrupted, func() (string, error) { return bufio.NewReader(a.stdin).ReadString('\n') })
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer == "y" || answer == "yes" {
		return nil
	}
	return errors.New("nothing was changed")
}

// agree says what a command does to which ledger, and asks, unless --yes was given.
func (a *app) agree(yes bool, does string) error {
	if yes {
		return nil
	}
	where := client.DefaultEndpoint
	if len(a.reached.endpoints) > 0 {
		where = a.reached.endpoints[0]
	}
	err := a.confirm(fmt.Sprintf("At %s this %s. Go on?", where, does))
	if errors.Is(err, errNotAsked) {
		return fmt.Errorf("at %s this %s; nothing was changed: repeat it with --yes", where, does)
	}
	return err
}

// askSecret asks on a terminal for what is not shown there; without one it is empty.
func (a *app) askSecret(question string) (string, error) {
	if a.json || !a.isTerminal(a.stdin) || !a.isTerminal(a.stdout) {
		return "", nil
	}
	fmt.Fprint(a.stdout, question)
	b, err := a.readSecret()
	fmt.Fprintln(a.stdout)
	return strings.TrimSpace(string(b)), err
}
