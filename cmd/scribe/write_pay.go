package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// errNotTransferred indicates that a transfer was declined or rejected, or is a conflict.
var errNotTransferred = errors.New("no money moved")

// payCmd implements scribe pay.
type payCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	min, max        calljson.Integer
	ifExists, force bool
	data, subject   string
	trust           trustFlags
}

// singleTransferFlags describe the transfer of the arguments, and do not apply to a file.
var singleTransferFlags = []string{"min", "max", "if-exists", "force", "step", "exceed", "data", "subject"}

func newPayCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	pc := &payCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "pay KEY FROM TO AMOUNT | FILE | -",
		Short: "Transfer an amount between balances, once for each id",
		Long: `Pay transfers AMOUNT from the balance FROM to the balance TO, and records the
outcome under KEY. Run it as often as you like: a KEY has one outcome.

  applied         this command moved the money
  applied_before  an earlier transfer with the same content did
  declined        a bound, a freeze or --if-exists stopped it, and KEY stays declined
  conflict        KEY belongs to a transfer with other content
  rejected        the ledger refused it, as for a broken rule, and wrote nothing
  unknown         run the command again to learn the outcome

The command fails unless the outcome is one of the first two.

FILE or standard input has up to 10,000 transfers, as JSON objects one after
another. Their fields are key, adds, data and subject, and hold or sweep for those
commands. Each add has a key and an amount, and optionally a min, a max,
if_exists (true) and force (true). The amounts of a transfer sum to 0. FILE can
also be the output of scribe reconcile --json.

The transfers are decided in their order, and each gets one line. Later ones may
overtake one whose outcome is unknown, but none is declined for an account that
the unknown one uses.

With --verifier-key, each outcome is proven.`,
		Example: `  scribe pay transfers/1 accounts/bank accounts/ann 100
  scribe pay transfers/2 accounts/ann accounts/shop 70 --data '{"order":7}'
  echo '{"key":"transfers/3","adds":[{"key":"a","amount":-5,"min":0},{"key":"b","amount":5}]}' | scribe pay -`,
		Args: checkPayArguments,
	}
	cmd.Flags().Var(&pc.min, "min", "decline if the balance of FROM would be below `N`")
	cmd.Flags().Var(&pc.max, "max", "decline if the balance of TO would be above `N`")
	cmd.Flags().BoolVar(&pc.ifExists, "if-exists", false, "decline unless FROM and TO exist")
	pc.addForceFlag(cmd)
	pc.addDataFlags(cmd)
	pc.trust.addFlags(cmd)
	return run.withClient(cmd, pc.run)
}

func (pc *payCmd) addForceFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&pc.force, "force", false, "debit FROM even if it is frozen or falls below its account's minimum")
}

func (pc *payCmd) addDataFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&pc.data, "data", "", "store this `JSON` with the transfer")
	cmd.Flags().StringVar(&pc.subject, "subject", "", "encrypt the data for the subject `NAME`, so that it can be erased")
}

func checkFileFlags(cmd *cobra.Command) error {
	for _, name := range singleTransferFlags {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s does not apply to a file; set it in each transfer", name)
		}
	}
	return nil
}

func checkPayArguments(cmd *cobra.Command, args []string) error {
	switch len(args) {
	case 4:
		return nil
	case 1:
		return checkFileFlags(cmd)
	default:
		return errors.New("pay requires KEY FROM TO AMOUNT, or a FILE, or - for standard input")
	}
}

func (pc *payCmd) run(ctx context.Context, c *client.Client, args []string) error {
	pc.exit.writes = true
	list, err := pc.readTransfers(args)
	if err != nil {
		return err
	}
	return pc.submit(ctx, c, list)
}

// submit decides the transfers of list, and prints their outcomes.
func (pc *payCmd) submit(ctx context.Context, c *client.Client, list *transferList) error {
	pc.exit.writes = true
	if err := pc.trust.apply(pc.env, pc.exit, c); err != nil {
		return err
	}
	results, err := c.SubmitTransferList(ctx, client.TransferList{Transfers: list.Transfers, SkipRejected: true})
	if invalid, ok := errors.AsType[*client.InvalidTransferError](err); ok {
		err = list.locateError(invalid.Index, fmt.Errorf("invalid transfer: %w", invalid.Err))
	}
	if err != nil {
		return fmt.Errorf("%w; nothing was written", err)
	}
	if err := calljson.FindHeldBack(results); err != nil {
		return err
	}

	for i := range results {
		if err := pc.out.printTransfer(list.Transfers[i].Key, &results[i]); err != nil {
			return err
		}
	}
	return list.summarize(results)
}

// outcomeRejected is the word for a transfer of which isRejected holds.
const outcomeRejected client.TransferOutcome = "rejected"

// isRejected reports whether the ledger has certainly not made a transfer, and would refuse it again. A script
// may give up on such a transfer, so a failure that passes must stay unknown.
func isRejected(r *client.TransferResult) bool {
	rejection, isResponse := errors.AsType[*client.Error](r.Err)
	if !isResponse || rejection.Code == "" || errors.As(r.Err, new(*client.OutcomeUnknownError)) {
		return false
	}

	concernsRequest := slices.Contains([]int{http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooManyRequests}, rejection.Status)
	return rejection.Status/100 == 4 && !concernsRequest && rejection.Code != client.CodeEarlierUndecided
}

// A transferList is the input of scribe pay. Lines is nil for the transfer of the arguments.
type transferList calljson.TransferFile

// isDeclined reports whether the transfer with the given index has failed with a decline. A declined void has
// reached its aim, because no money is held.
func (l *transferList) isDeclined(index int, r *client.TransferResult) bool {
	isVoid := l.actionOf(index) == client.HoldVoid || l.actionOf(index) == client.HoldExpire
	return r.Outcome == client.TransferDeclined && !isVoid
}

// actionOf returns the action of the step of a hold with the given index, or "" for a transfer.
func (l *transferList) actionOf(index int) client.HoldAction {
	if step := l.Transfers[index].Hold; step != nil {
		return step.Action
	}
	return ""
}

// locateError adds the line of the transfer with the given index to err, if the list is from a file.
func (l *transferList) locateError(index int, err error) error {
	if l.Lines == nil {
		return err
	}
	return fmt.Errorf("line %d: %w", l.Lines[index], err)
}

// readTransfers returns the transfer that the arguments describe, or those of the file that they name.
func (pc *payCmd) readTransfers(args []string) (*transferList, error) {
	if len(args) > 1 {
		t, err := pc.parseArguments(args[0], args[1], args[2], args[3])
		return &transferList{Transfers: []client.Transfer{t}}, err
	}
	data, err := pc.env.awaitFile(args)
	if err != nil {
		return nil, err
	}
	list, err := calljson.ParseTransfers(plaintext.Decode(data))
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was written", err)
	}
	if list.Withheld > 0 {
		fmt.Fprintf(pc.env.stderr, "scribe: warning: skipping %s (declined, with or after a subject, or to review); "+
			"scribe reconcile --transfers DIR lists them\n", humanize.Count(list.Withheld, "transfer", "transfers"))
	}
	if len(list.Transfers) == 0 {
		return nil, errors.New("the input has no transfers; nothing was written")
	}
	return (*transferList)(list), nil
}

func (pc *payCmd) parseArguments(key, from, to, amountText string) (client.Transfer, error) {
	var amount calljson.Integer
	if err := amount.Set(amountText); err != nil {
		return client.Transfer{}, &usageError{"AMOUNT is " + err.Error()}
	}
	if amount.Int.Sign() < 0 {
		// It would take money from TO, which has no minimum.
		return client.Transfer{}, &usageError{"AMOUNT is negative; swap FROM and TO"}
	}
	return pc.newTransfer(key, []client.TransferAdd{
		{Key: from, Amount: new(big.Int).Neg(amount.Int), Min: pc.min.Int, IfExists: pc.ifExists, Force: pc.force},
		{Key: to, Amount: amount.Int, Max: pc.max.Int, IfExists: pc.ifExists},
	})
}

// newTransfer returns a transfer with the data and the subject of the flags.
func (pc *payCmd) newTransfer(key string, adds []client.TransferAdd) (client.Transfer, error) {
	t := client.Transfer{Key: key, Subject: pc.subject, Adds: adds}
	if pc.data != "" {
		if !json.Valid([]byte(pc.data)) {
			return client.Transfer{}, &usageError{`--data is not JSON; put a text in double quotes, as in '"text"'`}
		}
		t.Data = json.RawMessage(pc.data)
	}
	return t, nil
}

// printTransfer prints one line, whose first word is the outcome.
func (pr *printer) printTransfer(key string, r *client.TransferResult) error {
	doc := struct {
		calljson.TransferResult
		Error string `json:"error,omitempty"`
	}{TransferResult: calljson.ToTransferResult(key, r)}
	var detail string
	switch r.Outcome {
	case client.TransferApplied:
		detail = describeBalances(r.Receipt.Balances)
	case client.TransferAppliedBefore:
		if r.AmountsUnproven && !pr.json { // The line itself is for scripts.
			fmt.Fprintf(pr.stderr, "scribe: %s: the record is proven, but the amounts are unproven\n", humanize.Key(key))
		}
	case client.TransferDeclined:
		detail = "  " + humanize.Key(string(r.Reason.Code))
		if r.Reason.Key != "" {
			detail += " " + humanize.Key(r.Reason.Key)
		}
		if r.Reason.Balance != nil {
			detail += "  balance " + doc.Reason.Balance
		}
	case client.TransferConflict:
		if r.Reason.Code != "" {
			detail = "  " + string(r.Reason.Code)
		}
	case client.TransferUnknown:
		doc.Error = oneLine(r.Err.Error())
		detail = "  " + doc.Error
	}

	if r.Swept != nil {
		detail = "  swept " + doc.Swept + detail
	}
	if isRejected(r) {
		doc.Outcome = outcomeRejected
	}
	return pr.printResult(doc, "%s  %s%s", doc.Outcome, humanize.Key(key), detail)
}

// summarize returns the command's error. An unknown outcome takes precedence over a decline,
// because the caller must then repeat the command.
func (l *transferList) summarize(results []client.TransferResult) error {
	var failures []error
	declined, conflicts, rejected, first := 0, 0, 0, len(results)
	for i, result := range results {
		switch {
		case isRejected(&result):
			rejected++
			first = min(first, i)
		case result.Outcome == client.TransferUnknown:
			failures = append(failures, l.locateError(i, result.Err))
		case l.isDeclined(i, &result):
			declined++
			first = min(first, i)
		case result.Outcome == client.TransferConflict:
			conflicts++
			first = min(first, i)
		}
	}
	isSingle := len(results) == 1
	unmoved := declined + conflicts + rejected
	switch {
	case isSingle && rejected > 0:
		return l.locateError(0, fmt.Errorf("%w; nothing was written", results[0].Err))
	case len(failures) > 0 && isSingle:
		return failures[0]
	case len(failures) > 0:
		// Other transfers may have been applied, so no hint may say that nothing was written.
		cause := fmt.Errorf("%d of %d transfers have no outcome, so repeat the command; the first failed with: %w",
			len(failures), len(results), failures[0])
		return &client.OutcomeUnknownError{Err: cause}
	case unmoved == 0 && l.Unsettled > 0:
		return fmt.Errorf("%s that a payer may have seen applied could not be submitted; "+
			"scribe reconcile --transfers DIR writes them to files to complete or review", humanize.Count(l.Unsettled, "transfer", "transfers"))
	case unmoved == 0:
		return nil
	case isSingle && declined > 0 && l.actionOf(0) == client.HoldIncrease:
		return l.locateError(0, fmt.Errorf("%w: the increase is declined, and a new attempt needs a new step", errNotTransferred))
	case isSingle && declined > 0:
		return l.locateError(0, fmt.Errorf("%w: the transfer is declined, and a new attempt needs a new key", errNotTransferred))
	case isSingle && results[0].Reason.Code != "":
		return l.locateError(0, fmt.Errorf("%w: the hold has been closed in another way; "+
			"scribe get shows its key followed by %s", errNotTransferred, transfer.CloseSuffix))
	case isSingle && l.actionOf(0) != "" && l.actionOf(0) != client.HoldReserve:
		return l.locateError(0, fmt.Errorf("%w: the hold was declined, or entry %d has other content", errNotTransferred, results[0].Seq))
	case isSingle:
		return l.locateError(0, fmt.Errorf("%w: the key already has another transfer or value, which scribe get shows", errNotTransferred))
	default:
		return fmt.Errorf("%w for %d of %d transfers (declined: %d, conflicts: %d, rejected: %d); the first is on line %d",
			errNotTransferred, unmoved, len(results), declined, conflicts, rejected, l.Lines[first])
	}
}
