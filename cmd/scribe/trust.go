package main

import (
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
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
	f.StringVar(&t.state, "state", "", "keep the ledger's keys and latest checkpoint in `FILE`, and require consistency with them")
}

// apply configures the client to verify responses as the flags require. The client keeps the state
// file up to date. It is a usage error if a state file is given but neither that file nor a flag
// supplies a key, because the responses would not be verified. Without a state file, a known ledger
// must extend its remembered checkpoint.
func (t *trustFlags) apply(env *environment, exit *exitPolicy, c *client.Client) error {
	if err := t.configure(env, exit, c); err != nil {
		return err
	}
	if t.state != "" && len(c.Verifiers()) == 0 {
		return &usageError{"--state requires --key until the file holds the ledger's key"}
	}
	if t.state != "" || len(c.Verifiers()) == 0 || exit.offline {
		return nil
	}
	return loadRemembered(env.known, exit, c)
}

// loadRemembered finds the known ledger that has the client's keys, if any, and binds the client to
// the state that scribe verify has remembered for it.
func loadRemembered(known knownLedgers, exit *exitPolicy, c *client.Client) error {
	keys := c.Verifiers()
	files, err := known.listFiles(filePrefix(sign.Public{Verifier: keys[0]}.Origin(), ""))
	if err != nil {
		return nil // as if nothing were remembered; scribe verify warns about the directory
	}
	file, err := known.findFile(files, keys, nil)
	if file == "" {
		return err
	}
	exit.usesKnownLedgers = true
	return c.LoadState(known.path(file))
}

// configure is like apply, but accepts a state file without keys.
func (t *trustFlags) configure(env *environment, exit *exitPolicy, c *client.Client) error {
	keys, policy, err := loadTrust(env, exit, t.keys, t.policy)
	if err != nil {
		return err
	}
	if err := c.SetVerifiers(keys...); err != nil {
		return err
	}
	if policy != nil {
		c.SetPolicy(policy)
	}
	if t.state == "" {
		return nil
	}
	return c.SetStateFile(t.state)
}
