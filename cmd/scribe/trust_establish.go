package main

import (
	"context"
	"errors"
	"fmt"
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

	changes []string // the result of keyChanges

	// The remaining fields are unset with --state.
	addresses []string
	archive   string       // the --bucket URL
	origin    string       // the origin that the ledger claims; empty if it presents no key
	file      string       // the ledger's state file among the known ledgers
	former    knownAddress // another ledger that was at one of the addresses, if any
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
	if err != nil {
		t.warn("cannot tell which ledger was at this address before: %v", err)
	}
	var changes []string
	if t.file == "" && t.origin != "" && (len(files) > 0 || slices.ContainsFunc(addresses, t.isAt)) {
		if changes, err = c.FetchKeyChanges(ctx); err != nil && !isMissing(err) {
			return err
		}
		if t.file, err = t.env.known.findFile(files, keys, changes); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(addresses, func(a knownAddress) bool { return t.isAt(a) && a.File != t.file }); i >= 0 {
		t.former = addresses[i]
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

// continueFormer handles a ledger that claims to continue the one that was last seen at its
// address, as after a failover, a restore or the loss of a key. It pins the former ledger's
// checkpoint, which the new ledger must then extend.
func (t *ledgerTrust) continueFormer(c *client.Client, keys, changes []string) error {
	lostKey := slices.ContainsFunc(changes, func(text string) bool {
		change, _, err := sign.ParseChange(text)
		return err == nil && change.Reason == sign.Lost
	})
	if t.former.File == "" || !sign.Descends(t.former.Origin, t.origin) || (t.former.Origin == t.origin && !lostKey) {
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
// a signature. It reports whether the caller should try again. The pin still applies.
func (t *ledgerTrust) continueUnsigned(c *client.Client, err error) bool {
	unsigned, ok := errors.AsType[*client.UnsignedError](err)
	required := t.exit.hasTrustedKey || (t.flags.state != "" && t.keyed)
	if required || t.unsigned || (!client.IsCode(err, client.CodeNoSigner) && (!ok || len(unsigned.By) > 0)) {
		return false
	}
	t.warn("the ledger does not sign at present, so the newest entries are checked only against the server's own root")
	t.unsigned, t.keyed = true, false
	return c.SetVerifiers() == nil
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
	if t.former.File != "" {
		t.warn("a different ledger, or one with a different key, is at %s: it was %s and is now %s; if you did not expect "+
			"that, do not trust this result, and get the ledger's key from its operator for --verifier-key",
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
