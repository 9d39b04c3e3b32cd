package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

func newHoldsCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "holds",
		Short: "Reserve money, and capture or void it later",
		Long: `Holds manages holds of money, which need a book; see scribe accounts. A hold moves
an amount from an account to the account's key followed by +held. It can then be
increased, and captured in parts. The final capture or a void returns the rest.
Each step is safe to repeat, and prints its outcome as scribe pay does.

For a legal hold, which prevents erasure, see scribe subject and scribe tenant.`,
		Example: `  scribe holds reserve transfers/7 wallets/ann 50 --for 7d
  scribe holds capture transfers/7 wallets/shop 30`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	newStep := func() *holdStepCmd { return &holdStepCmd{payCmd: payCmd{env: env, out: out, exit: exit}} }
	cmd.AddCommand(newReserveCommand(run, newStep()), newIncreaseCommand(run, newStep()))
	cmd.AddCommand(newCaptureCommand(run, newStep()), newVoidCommand(run, newStep()),
		newHoldsListCommand(run, out), newHoldsExpireCommand(run, env, out, exit))
	return cmd
}

// holdStepCmd implements scribe holds reserve, increase, capture and void, each of which is a transfer.
type holdStepCmd struct {
	payCmd
	timeout, step string
	exceed        bool
}

func newReserveCommand(run *runner, hc *holdStepCmd) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reserve KEY FROM AMOUNT --for DURATION",
		Short: "Set an amount of an account aside",
		Long: `Reserve holds AMOUNT of the account FROM, and records the outcome under KEY. It
fails for a decline or a conflict. After DURATION, scribe holds expire voids the
hold. Until that has happened, the hold can still be captured.`,
		Example: `  scribe holds reserve transfers/7 wallets/ann 50 --for 7d`,
		Args:    cobra.ExactArgs(3),
	}
	cmd.Flags().StringVar(&hc.timeout, "for", "", "let the hold expire after this `DURATION`, such as 7d or 90m")
	cmd.Flags().Var(&hc.min, "min", "decline if the balance of FROM would be below `N`")
	cmd.Flags().BoolVar(&hc.ifExists, "if-exists", false, "decline unless FROM exists")
	hc.addForceFlag(cmd)
	hc.addDataFlags(cmd)
	hc.trust.addFlags(cmd)
	return run.withClient(cmd, hc.reserve)
}

func newIncreaseCommand(run *runner, hc *holdStepCmd) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "increase KEY AMOUNT --step ID",
		Short: "Add an amount to a hold",
		Long: `Increase holds a further AMOUNT of the payer of the hold KEY, once for each ID. It
can be declined like a reservation, which leaves the hold as it was. The deadline
does not move. The outcome is a conflict if the hold was declined or is closed.`,
		Example: `  scribe holds increase transfers/7 20 --step minibar`,
		Args:    cobra.ExactArgs(2),
	}
	cmd.Flags().StringVar(&hc.step, "step", "", "identify this increase among the hold's steps with this `ID`")
	cmd.Flags().BoolVar(&hc.force, "force", false, "debit the payer even if it is frozen or falls below its minimum")
	hc.addDataFlags(cmd)
	hc.trust.addFlags(cmd)
	return run.withClient(cmd, hc.increase)
}

func newCaptureCommand(run *runner, hc *holdStepCmd) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "capture KEY TO AMOUNT | FILE | -",
		Short: "Pay all or part of a hold",
		Long: `Capture pays AMOUNT of the hold KEY to the account TO, and returns the rest to the
payer. With --step, the rest stays held for further captures, and each ID pays once.
The outcome is a conflict if the hold was declined, or is closed in another way. If
the reservation has not arrived, AMOUNT exceeds what is left or a bound fails, the
command changes nothing and can be run again.

To pay several accounts, give the capture in FILE or standard input, in the form
that scribe pay reads. Its amounts sum to the part of the hold that is paid.`,
		Example: `  scribe holds capture transfers/7 wallets/shop 10 --step parcel-1
  scribe holds capture transfers/7 wallets/shop 30
  echo '{"key":"transfers/8","adds":[{"key":"wallets/shop","amount":28},{"key":"wallets/fees","amount":2}]}' | scribe holds capture -`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch len(args) {
			case 1:
				return checkFileFlags(cmd)
			case 3:
				if cmd.Flags().Changed("step") && hc.step == "" {
					return calljson.ErrEmptyStep
				}
				return nil
			}
			return errors.New("capture requires KEY TO AMOUNT, or a FILE, or - for standard input")
		},
	}
	cmd.Flags().StringVar(&hc.step, "step", "", "capture only a part, which has this `ID`, and keep the hold open")
	cmd.Flags().BoolVar(&hc.exceed, "exceed", false, "let the final capture take more than is left, within the payer's limits")
	cmd.Flags().BoolVar(&hc.force, "force", false, "like --exceed, even if the payer is frozen or falls below its minimum")
	cmd.Flags().Var(&hc.max, "max", "fail if the balance of TO would be above `N`")
	cmd.Flags().BoolVar(&hc.ifExists, "if-exists", false, "fail unless TO exists")
	hc.addDataFlags(cmd)
	hc.trust.addFlags(cmd)
	return run.withClient(cmd, hc.capture)
}

func newVoidCommand(run *runner, hc *holdStepCmd) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "void KEY",
		Short: "Return what a hold has left",
		Long: `Void returns what the hold KEY has left to the payer. It fails with a conflict after
the final capture. It succeeds with the outcome declined if no money was held.
A reservation that has not arrived yet is then declined when it does.`,
		Example: `  scribe holds void transfers/7`,
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&hc.data, "data", "", "store this `JSON` with the void")
	hc.trust.addFlags(cmd)
	return run.withClient(cmd, hc.void)
}

func (hc *holdStepCmd) reserve(ctx context.Context, c *client.Client, args []string) error {
	timeout, isValid := parseDays(hc.timeout)
	if !isValid || timeout <= 0 {
		return &usageError{"--for requires a positive duration in whole days, or in hours and minutes, such as 7d, 36h or 1h30m"}
	}
	amount, err := parseHoldAmount(args[2])
	if err != nil {
		return err
	}

	debit := client.TransferAdd{Key: args[1], Amount: amount.Neg(amount), Min: hc.min.Int, IfExists: hc.ifExists, Force: hc.force}
	return hc.submitStep(ctx, c, client.HoldStep{Action: client.HoldReserve, Timeout: timeout}, args[0], debit)
}

func (hc *holdStepCmd) increase(ctx context.Context, c *client.Client, args []string) error {
	if hc.step == "" {
		return &usageError{"--step requires an ID for this increase, so that a repetition holds nothing more"}
	}
	amount, err := parseHoldAmount(args[1])
	if err != nil {
		return err
	}
	return hc.submitStep(ctx, c, client.HoldStep{Action: client.HoldIncrease, Step: hc.step, Amount: amount, Force: hc.force}, args[0])
}

func (hc *holdStepCmd) capture(ctx context.Context, c *client.Client, args []string) error {
	if len(args) == 1 {
		return hc.captureFile(ctx, c, args)
	}
	amount, err := parseHoldAmount(args[2])
	if err != nil {
		return err
	}

	payment := client.TransferAdd{Key: args[1], Amount: amount, Max: hc.max.Int, IfExists: hc.ifExists}
	step := client.HoldStep{Action: client.HoldCapture, Step: hc.step, Exceed: hc.exceed, Force: hc.force}
	return hc.submitStep(ctx, c, step, args[0], payment)
}

func (hc *holdStepCmd) captureFile(ctx context.Context, c *client.Client, args []string) error {
	list, err := hc.readTransfers(args)
	if err != nil {
		return err
	}

	for i := range list.Transfers {
		step := cmp.Or(list.Transfers[i].Hold, &client.HoldStep{Action: client.HoldCapture})
		if step.Action != client.HoldCapture {
			return list.locateError(i, fmt.Errorf("its action is %.20q, so submit the file with scribe pay; nothing was written", step.Action))
		}
		list.Transfers[i].Hold = step
	}
	return hc.submit(ctx, c, list)
}

func (hc *holdStepCmd) void(ctx context.Context, c *client.Client, args []string) error {
	return hc.submitStep(ctx, c, client.HoldStep{Action: client.HoldVoid}, args[0])
}

func (hc *holdStepCmd) submitStep(ctx context.Context, c *client.Client, step client.HoldStep, key string, adds ...client.TransferAdd) error {
	t, err := hc.newTransfer(key, adds)
	if err != nil {
		return err
	}

	t.Hold = &step
	return hc.submit(ctx, c, &transferList{Transfers: []client.Transfer{t}})
}

func parseHoldAmount(text string) (*big.Int, error) {
	var amount calljson.Integer
	if err := amount.Set(text); err != nil {
		return nil, &usageError{"AMOUNT is " + err.Error()}
	}
	if amount.Int.Sign() <= 0 {
		return nil, &usageError{"AMOUNT must be positive"}
	}
	return amount.Int, nil
}
