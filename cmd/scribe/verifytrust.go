package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// verifyTrust is what one run of scribe verify knows about the ledger before it starts.
type verifyTrust struct {
	pinned   bool // an earlier checkpoint is known
	keyed    bool // the keys were given or remembered, rather than presented by the server just now
	unsigned bool // the ledger cannot sign, and the run continues without keys

	// The remaining fields are unset with --state.
	addresses []string
	archive   string       // the --bucket URL
	origin    string       // the origin that the ledger claims; empty if it presents no key
	file      string       // the ledger's state file among the known ledgers
	former    knownAddress // another ledger that was at one of the addresses, if any
	unusable  error        // why the known ledgers cannot be read
}

// establishTrust configures the client from the flags and from the state file, which is by default
// that of the known ledger. If neither has keys, it trusts those that the server presents.
func (vc *verifyCmd) establishTrust(ctx context.Context, c *client.Client) error {
	if err := vc.flags.trust.configure(vc.env, vc.exit, c); err != nil {
		return err
	}
	var presented []string
	var err error
	if vc.flags.trust.state == "" || len(c.Verifiers()) == 0 {
		if presented, err = presentedKeys(ctx, c); err != nil {
			return err
		}
	}
	if vc.flags.trust.state == "" {
		if err := vc.loadKnownLedger(ctx, c, presented); err != nil {
			return err
		}
	}
	vc.trust.pinned, vc.trust.keyed = c.Pin().Origin != "", len(c.Verifiers()) > 0
	if vc.trust.keyed {
		return nil
	}
	return c.SetVerifiers(presented...)
}

// loadKnownLedger finds the ledger among the known ones and loads its state.
func (vc *verifyCmd) loadKnownLedger(ctx context.Context, c *client.Client, presented []string) (err error) {
	t := &vc.trust
	vc.exit.usesKnownLedgers = true
	if t.addresses, t.archive, err = vc.sourceAddresses(); err != nil {
		return err
	}
	keys := c.Verifiers()
	if claimed := slices.Concat(presented, keys); len(claimed) > 0 {
		t.origin = sign.Public{Verifier: claimed[0]}.Origin()
	}
	if len(keys) == 0 {
		keys = presented
	}
	prefix := filePrefix(t.origin, t.archive)
	files, err := vc.env.known.listFiles(prefix)
	if t.unusable = err; err != nil {
		return nil
	}
	if t.file, err = vc.env.known.findFile(files, keys, nil); err != nil {
		return err
	}
	addresses, err := vc.env.known.readAddresses()
	if err != nil {
		vc.warn("cannot tell which ledger was at this address before: %v", err)
	}
	var changes []string
	if t.file == "" && t.origin != "" && (len(files) > 0 || slices.ContainsFunc(addresses, t.isAt)) {
		if changes, err = c.FetchKeyChanges(ctx); err != nil && !isMissing(err) {
			return err
		}
		if t.file, err = vc.env.known.findFile(files, keys, changes); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(addresses, func(a knownAddress) bool { return t.isAt(a) && a.File != t.file }); i >= 0 {
		t.former = addresses[i]
	}
	if t.file != "" {
		return c.LoadState(vc.env.known.path(t.file))
	}
	if t.origin == "" {
		return nil
	}
	t.file = prefix + digestName(keys[0]) + ledgerSuffix
	if strings.HasPrefix(t.origin, generatedOrigin) {
		if err := vc.pinNewestOf(c, files); err != nil {
			return err
		}
	}
	return vc.continueFormer(c, keys, changes)
}

// generatedOrigin starts an origin that contains the ledger's random ID. A new ledger never has the
// generated origin of a known one, so it must have the same history, whichever key signs it.
const generatedOrigin = "scribe/"

// pinNewestOf pins the newest checkpoint in the given state files.
func (vc *verifyCmd) pinNewestOf(c *client.Client, files []string) error {
	for _, file := range files {
		s, err := trust.Load(vc.env.known.path(file))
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

func (t *verifyTrust) isAt(a knownAddress) bool { return slices.Contains(t.addresses, a.Address) }

// continueFormer binds a ledger that claims to continue the former one at its address to that
// ledger's checkpoint. This is the case after a failover, a restore or the loss of a key.
func (vc *verifyCmd) continueFormer(c *client.Client, keys, changes []string) error {
	t := &vc.trust
	lostKey := slices.ContainsFunc(changes, func(text string) bool {
		change, _, err := sign.ParseChange(text)
		return err == nil && change.Reason == sign.Lost
	})
	if t.former.File == "" || !sign.Descends(t.former.Origin, t.origin) || t.former.Origin == t.origin && !lostKey {
		return nil
	}
	s, err := trust.Load(vc.env.known.path(t.former.File))
	if err != nil {
		return err
	}
	endorsed := slices.ContainsFunc(s.Keys.Follow(changes...).Permanent(), func(k string) bool { return slices.Contains(keys, k) })
	if endorsed {
		file := t.former.File
		t.former = knownAddress{}
		return c.LoadState(vc.env.known.path(file))
	}
	c.SetPin(s.Pin.Checkpoint)
	return nil
}

// sourceAddresses returns the endpoints or the archive that the command reads.
func (vc *verifyCmd) sourceAddresses() (addresses []string, archive string, err error) {
	if vc.exit.offline {
		archive = vc.cmd.Flags().Lookup("bucket").Value.String()
		return []string{archive}, archive, nil
	}
	r, err := vc.conn.resolveTarget()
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
func (vc *verifyCmd) continueUnsigned(c *client.Client, err error) bool {
	unsigned, ok := errors.AsType[*client.UnsignedError](err)
	required := vc.exit.hasTrustedKey || vc.flags.trust.state != "" && vc.trust.keyed
	if required || vc.trust.unsigned || !client.IsCode(err, client.CodeNoSigner) && (!ok || len(unsigned.By) > 0) {
		return false
	}
	vc.warn("the ledger does not sign at present, so the newest entries are checked only against the server's own root")
	vc.trust.unsigned, vc.trust.keyed = true, false
	return c.SetVerifiers() == nil
}

// rememberLedger saves the state of a verified ledger among the known ones. It returns the file
// that holds the state, or "" if there is none. A file that cannot be written is only a warning.
func (vc *verifyCmd) rememberLedger(ctx context.Context, c *client.Client) (file string, err error) {
	t := &vc.trust
	if vc.flags.trust.state != "" {
		return vc.flags.trust.state, nil
	}
	origin := c.Pin().Origin
	if origin != t.origin {
		// A server must not escape a stored checkpoint by claiming to be another ledger.
		if files, _ := vc.env.known.listFiles(filePrefix(origin, t.archive)); len(files) > 0 {
			return "", &client.ProofError{Step: "history",
				Err: fmt.Errorf("the checkpoint is of the known ledger %s, but the server did not present its key", origin)}
		}
	}
	if t.former.File != "" {
		vc.warn("a different ledger, or one with a different key, is at %s: it was %s and is now %s; if you did not expect "+
			"that, do not trust this result, and get the ledger's key from its operator for --key",
			humanize.Key(t.former.Address), humanize.Key(t.former.Origin), humanize.Key(origin))
	}
	if origin != t.origin || t.unsigned {
		return "", nil
	}
	if t.unusable == nil {
		t.unusable = os.MkdirAll(vc.env.known.dir, 0o700)
	}
	if t.unusable == nil {
		if t.unusable = c.SaveState(ctx, vc.env.known.path(t.file)); t.unusable != nil && !errors.Is(t.unusable, client.ErrStateNotSaved) {
			return "", t.unusable
		}
	}
	if t.unusable != nil {
		vc.warn("this checkpoint is not remembered, so a later rewrite may go unnoticed: %v; use --state FILE", t.unusable)
		return "", nil
	}
	if err := vc.env.known.recordAddresses(ctx, t.addresses, origin, t.file); err != nil {
		vc.warn("cannot remember the ledger's address: %v", err)
	}
	return vc.env.known.path(t.file), nil
}

func (vc *verifyCmd) warn(format string, args ...any) {
	fmt.Fprintf(vc.env.stderr, "scribe: verify: warning: %s\n", oneLine(fmt.Sprintf(format, args...)))
}
