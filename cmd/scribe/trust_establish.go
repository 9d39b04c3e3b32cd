package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// ledgerTrust is what one run of a command that always verifies, such as scribe verify, knows about
// the ledger before it starts.
type ledgerTrust struct {
	env   *environment
	exit  *exitPolicy
	conn  *connector
	cmd   *cobra.Command
	flags trustFlags

	pinned   bool // an earlier checkpoint is known
	keyed    bool // the keys were given or remembered, rather than presented by the server just now
	unsigned bool // the ledger cannot sign, and the run continues without keys

	signingErr error // the error that has shown that

	changes []string // the result of keyChanges

	// The remaining fields are unset with --state.
	addresses []string
	archive   string       // the --bucket URL
	origin    string       // the origin that the ledger claims; empty if it presents no key
	file      string       // the ledger's state file among the known ledgers
	former    knownAddress // the ledger with another state file that was at one of the addresses, if any
	unusable  error        // why the known ledgers cannot be read
}

// newLedgerTrust adds the trust flags to cmd.
func newLedgerTrust(cmd *cobra.Command, run *runner) *ledgerTrust {
	t := &ledgerTrust{env: run.env, exit: run.exit, conn: run.conn, cmd: cmd}
	t.flags.addFlags(cmd)
	return t
}

// establish configures the client from the flags and from the state file. The default state file is
// the one remembered for the ledger. If neither the flags nor the file supply keys, it trusts the
// keys that the server presents.
func (t *ledgerTrust) establish(ctx context.Context, c *client.Client) error {
	if err := t.flags.configure(t.env, t.exit, c); err != nil {
		return err
	}
	var presented []string
	var err error
	if t.flags.state == "" {
		if t.addresses, t.archive, err = t.sourceAddresses(); err != nil {
			return err
		}
	}
	if t.flags.state == "" || len(c.Verifiers()) == 0 {
		if presented, err = t.presentedKeys(ctx, c); err != nil {
			return err
		}
	}
	if t.flags.state == "" {
		if err := t.loadKnownLedger(ctx, c, presented); err != nil {
			return err
		}
	}
	t.pinned, t.keyed = c.Pin().Origin != "", len(c.Verifiers()) > 0
	if t.keyed {
		return nil
	}
	return c.SetVerifiers(presented...)
}

// presentedKeys returns the verifier keys that the server claims to have, or none if it responds
// without any. After a 503 response, a client without keys gets those that are remembered for the
// server's address, or the error if there are none.
func (t *ledgerTrust) presentedKeys(ctx context.Context, c *client.Client) ([]string, error) {
	keys, err := c.FetchVerifiers(ctx)
	response, ok := errors.AsType[*client.Error](err)
	switch {
	case !ok:
		return keys, err
	case response.Status != http.StatusServiceUnavailable || len(c.Verifiers()) > 0:
		return nil, nil
	}
	if keys = t.rememberedKeys(); len(keys) > 0 {
		return keys, nil
	}
	return nil, err
}

// rememberedKeys returns the verifier keys of the ledger that was last seen at the command's
// address, or nil if they cannot be read.
func (t *ledgerTrust) rememberedKeys() []string {
	addresses, _ := t.env.known.readAddresses()
	if i := slices.IndexFunc(addresses, t.isAt); i >= 0 {
		if s, err := trust.Load(t.env.known.path(addresses[i].File)); err == nil {
			return sign.VerifiersOf(s.Keys.Current)
		}
	}
	return nil
}

// loadKnownLedger finds the ledger among the known ones and loads its state.
func (t *ledgerTrust) loadKnownLedger(ctx context.Context, c *client.Client, presented []string) (err error) {
	t.exit.usesKnownLedgers = true
	keys := c.Verifiers()
	if claimed := slices.Concat(presented, keys); len(claimed) > 0 {
		t.origin = sign.Public{Verifier: claimed[0]}.Origin()
	}
	if len(keys) == 0 {
		keys = presented
	}
	prefix := filePrefix(t.origin, t.archive)
	files, err := t.env.known.listFiles(prefix)
	t.unusable = err
	if err != nil {
		return nil
	}
	if t.file, err = t.env.known.findFile(files, keys, nil); err != nil {
		return err
	}
	addresses, err := t.env.known.readAddresses()
	if err != nil && !t.exit.hasTrustedKey {
		return fmt.Errorf("cannot tell which ledger was at this address before: %w", err)
	}
	var changes []string
	mayHaveNewKey := t.file == "" && len(files) > 0
	if t.origin != "" && (mayHaveNewKey || slices.ContainsFunc(addresses, t.hadOtherLedger)) {
		if changes, err = c.FetchKeyChanges(ctx); err != nil && !isMissing(err) {
			return err
		}
		if t.file, err = t.env.known.findFile(files, keys, changes); err != nil {
			return err
		}
	}
	if err := t.checkAddresses(addresses, changes); err != nil {
		return err
	}
	if t.file != "" {
		return c.LoadState(t.env.known.path(t.file))
	}
	if t.origin == "" {
		return nil
	}
	t.file = prefix + digestName(keys[0]) + ledgerSuffix
	if strings.HasPrefix(t.origin, generatedOrigin) {
		if err := t.pinNewestOf(c, files); err != nil {
			return err
		}
	}
	return t.continueFormer(c, keys, changes)
}

// generatedOrigin is the prefix of an origin that contains the ledger's random ID. Two ledgers
// never share such an origin. A server that presents a known generated origin must therefore have
// the known history, whichever key signs it.
const generatedOrigin = "scribe/"

// pinNewestOf pins the newest checkpoint in the given state files.
func (t *ledgerTrust) pinNewestOf(c *client.Client, files []string) error {
	for _, file := range files {
		s, err := trust.Load(t.env.known.path(file))
		if err != nil {
			return err
		}
		if s.Pin.Checkpoint.Size > c.Pin().Size {
			c.SetPin(s.Pin.Checkpoint)
		}
	}
	return nil
}

// isMissing reports whether err is a 404 response, as from a server that lacks a route.
func isMissing(err error) bool {
	response, ok := errors.AsType[*client.Error](err)
	return ok && response.Status == http.StatusNotFound
}

func (t *ledgerTrust) isAt(a knownAddress) bool { return slices.Contains(t.addresses, a.Address) }

// hadOtherLedger reports whether a is one of the command's addresses, and names another state file than
// the ledger's. A file that the user has deleted is forgotten.
func (t *ledgerTrust) hadOtherLedger(a knownAddress) bool {
	if !t.isAt(a) || a.File == t.file {
		return false
	}
	_, err := os.Stat(t.env.known.path(a.File))
	return !errors.Is(err, fs.ErrNotExist)
}

// checkAddresses returns an error if one of the command's addresses is remembered for another ledger,
// and sets t.former if it is remembered for a predecessor. A user who gives the ledger's key has chosen
// the ledger, whatever was at the address before.
func (t *ledgerTrust) checkAddresses(addresses []knownAddress, changes []string) error {
	for _, a := range addresses {
		switch {
		case !t.hadOtherLedger(a):
		case t.claimsToContinue(a.Origin, changes):
			t.former = a
		case !t.exit.hasTrustedKey:
			return t.replacedError(a)
		}
	}
	return nil
}

// replacedError returns the error for an address that now serves another ledger than a.
func (t *ledgerTrust) replacedError(a knownAddress) error {
	change := "is now " + humanize.Key(t.origin)
	switch t.origin {
	case "":
		change = "now presents no key"
	case a.Origin:
		change = "now has another key"
	}
	return fmt.Errorf("the ledger at %s is not the one seen before: it was %s, and %s; if it was replaced on purpose, "+
		"run scribe trust forget %s, or pass the new ledger's key with --verifier-key",
		humanize.Key(a.Address), humanize.Key(a.Origin), change, humanize.Key(a.Address))
}

// claimsToContinue reports whether the ledger claims to continue the one with the origin former, as after
// a failover, a restore or the loss of a key.
func (t *ledgerTrust) claimsToContinue(former string, changes []string) bool {
	lostKey := slices.ContainsFunc(changes, func(text string) bool {
		change, _, err := sign.ParseChange(text)
		return err == nil && change.Reason == sign.Lost
	})
	return sign.Descends(former, t.origin) && (former != t.origin || lostKey)
}

// continueFormer pins the checkpoint of the ledger's predecessor, if it has one. The ledger must then
// extend that checkpoint.
func (t *ledgerTrust) continueFormer(c *client.Client, keys, changes []string) error {
	if t.former.File == "" {
		return nil
	}
	s, err := trust.Load(t.env.known.path(t.former.File))
	if err != nil {
		return err
	}
	endorsed := slices.ContainsFunc(s.Keys.Follow(changes...).Permanent(), func(k string) bool { return slices.Contains(keys, k) })
	if endorsed {
		file := t.former.File
		t.former = knownAddress{}
		return c.LoadState(t.env.known.path(file))
	}
	c.SetPin(s.Pin.Checkpoint)
	return nil
}

// sourceAddresses returns the endpoints or the archive that the command reads.
func (t *ledgerTrust) sourceAddresses() (addresses []string, archive string, err error) {
	if t.exit.offline {
		archive = t.cmd.Flags().Lookup("bucket").Value.String()
		return []string{archive}, archive, nil
	}
	r, err := t.conn.resolveTarget()
	if err != nil {
		return nil, "", err
	}
	for _, e := range r.endpoints {
		addresses = append(addresses, strings.TrimRight(strings.TrimSpace(e), "/"))
	}
	if len(addresses) == 0 {
		addresses = []string{client.DefaultEndpoint}
	}
	return addresses, "", nil
}

// continueUnsigned drops the keys if err indicates that the ledger cannot sign and no flag requires
// a signature. It reports whether the caller should try again. The pin still applies. The caller prints
// what it can check without a signature, and then calls checkSigned.
func (t *ledgerTrust) continueUnsigned(c *client.Client, err error) bool {
	unsigned, ok := errors.AsType[*client.UnsignedError](err)
	required := t.exit.hasTrustedKey || (t.flags.state != "" && t.keyed)
	if required || t.unsigned || (!client.IsCode(err, client.CodeNoSigner) && (!ok || len(unsigned.By) > 0)) {
		return false
	}

	// An archive cannot be signed later. It stays readable, unless it was signed when it was last read.
	isNeverSigned := t.exit.offline && !t.keyed
	if !isNeverSigned {
		t.signingErr = err
	}
	t.unsigned, t.keyed = true, false
	c.AcceptUnsigned()
	return c.SetVerifiers() == nil
}

// checkSigned returns an error if the run has continued without the signature that the ledger should have.
func (t *ledgerTrust) checkSigned() error {
	if t.signingErr == nil {
		return nil
	}
	const problem = "not verified: the ledger does not sign at present, so the result was checked only against the server's own root"
	if client.IsCode(t.signingErr, client.CodeNoSigner) {
		return fmt.Errorf("%s: %w", problem, t.signingErr)
	}
	// An *UnsignedError would be reported as a forgery.
	return errors.New(problem + "; see scribe doctor")
}

// remember saves the state of a verified ledger among the known ones. It returns the file that
// holds the state, or "" if there is none. If the file cannot be written, it only prints a warning.
func (t *ledgerTrust) remember(ctx context.Context, c *client.Client) (file string, err error) {
	if t.flags.state != "" {
		t.rememberKeyHistory(ctx, c, t.flags.state)
		return t.flags.state, nil
	}
	origin := c.Pin().Origin
	if origin != t.origin {
		// A server must not escape a stored checkpoint by claiming to be another ledger.
		if files, _ := t.env.known.listFiles(filePrefix(origin, t.archive)); len(files) > 0 {
			return "", &client.ProofError{Step: "history",
				Err: fmt.Errorf("the checkpoint is of the known ledger %s, but the server did not present its key", origin)}
		}
	}
	if t.former.File != "" && !t.exit.hasTrustedKey {
		t.warn("the ledger at %s has a new key, as after a restore: it was %s and is now %s; if you did not expect "+
			"that, get the ledger's key from its operator for --verifier-key",
			humanize.Key(t.former.Address), humanize.Key(t.former.Origin), humanize.Key(origin))
	}
	if origin != t.origin || t.unsigned {
		return "", nil
	}
	if t.unusable == nil {
		t.unusable = os.MkdirAll(t.env.known.dir, 0o700)
	}
	if t.unusable == nil {
		t.unusable = c.SaveState(ctx, t.env.known.path(t.file))
		if t.unusable != nil && !errors.Is(t.unusable, client.ErrStateNotSaved) {
			return "", t.unusable
		}
	}
	if t.unusable != nil {
		t.warn("this checkpoint is not remembered, so a later rewrite may go unnoticed: %v; use --state FILE", t.unusable)
		return "", nil
	}
	if err := t.env.known.recordAddresses(ctx, t.addresses, origin, t.file); err != nil {
		t.warn("cannot remember the ledger's address: %v", err)
	}
	t.rememberKeyHistory(ctx, c, t.env.known.path(t.file))
	if err := recordRotations(ctx, c, t.env.known.path(t.file)); err != nil {
		t.warn("cannot remember when the ledger's keys were retired: %v", err)
	}
	return t.env.known.path(t.file), nil
}

// keyChanges fetches the ledger's key changes once. A failed request is not an error, because a
// server can equally omit a change.
func (t *ledgerTrust) keyChanges(ctx context.Context, c *client.Client) []string {
	if t.changes == nil {
		t.changes, _ = c.FetchKeyChanges(ctx)
	}
	return t.changes
}

// rememberKeyHistory records which keys the ledger has retired.
func (t *ledgerTrust) rememberKeyHistory(ctx context.Context, c *client.Client, file string) {
	if err := recordKeyHistory(ctx, file, t.keyChanges(ctx, c)); err != nil {
		t.warn("cannot remember the ledger's retired keys: %v", err)
	}
}

func (t *ledgerTrust) warn(format string, args ...any) {
	fmt.Fprintf(t.env.stderr, "scribe: %s: warning: %s\n", t.cmd.Name(), oneLine(fmt.Sprintf(format, args...)))
}
