package main

import (
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// trustFlags holds the flags that make a command verify its responses.
type trustFlags struct {
	keys          []string
	policy, state string
}

func (t *trustFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVar(&t.keys, "key", nil, "trusted `VERIFIER_OR_FILE`: a verifier key, or a file of them (repeatable)")
	f.StringVar(&t.policy, "policy", "", "C2SP tlog-policy `FILE` that lists the witnesses that must have cosigned")
}

// apply configures the client to verify responses as the flags require.
func (t *trustFlags) apply(env *environment, exit *exitPolicy, c *client.Client) error {
	_, err := configureTrust(env, exit, c, &verifyFlags{keys: t.keys, policy: t.policy, state: t.state})
	return err
}
