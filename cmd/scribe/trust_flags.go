package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/witness"
)

// trustFlags holds the flags that make a command verify its responses.
type trustFlags struct {
	keys          []string
	policy, state string
	acceptsSigned bool
	answerLog     string
}

// addVerifierFlags is for a command whose --state is not the trust state.
func (t *trustFlags) addVerifierFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVar(&t.keys, "verifier-key", nil, "trusted `KEY_OR_FILE`: a verifier key, or a file of them (repeatable)")
	f.StringVar(&t.policy, "policy", "", "C2SP tlog-policy `FILE` of the witnesses that must have cosigned")
}

func (t *trustFlags) addKeyFlags(cmd *cobra.Command) {
	t.addVerifierFlags(cmd)
	cmd.Flags().StringVar(&t.state, "state", "", "keep the ledger's keys and latest checkpoint in `FILE`, and require consistency with them")
}

func (t *trustFlags) addFlags(cmd *cobra.Command) {
	t.addKeyFlags(cmd)
	cmd.Flags().StringVar(&t.answerLog, "answer-log", "", "append signed answers to `FILE`, for scribe audit --answers")
	cmd.Flags().BoolVar(&t.acceptsSigned, "signed-answers", false, "accept a signature that a result is complete, as an access key with prefixes does")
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
		return &usageError{"--state requires --verifier-key until the file holds the ledger's key"}
	}
	if len(c.Verifiers()) == 0 {
		_ = c.KeepAnswers("") // This warns now, because a watch may never end.
	}
	if t.state != "" || len(c.Verifiers()) == 0 || exit.offline {
		return nil
	}
	return loadRemembered(env.known, exit, c)
}

// warnIfAnswerLogIsEmpty warns if a finished command has added nothing to its --answer-log.
func (env *environment) warnIfAnswerLogIsEmpty(cmd *cobra.Command) {
	flag := cmd.Flags().Lookup("answer-log")
	switch {
	case flag == nil || !flag.Changed:
	case env.answerKeeper == nil:
		fmt.Fprintln(env.stderr, "scribe: warning: --answer-log has kept nothing: the command has not asked a ledger for a verified result")
	default:
		_ = env.answerKeeper.KeepAnswers("") // The client warns as it gives up the log, which cannot fail.
	}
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
	sources, policy, err := loadTrust(env, exit, t.keys, t.policy)
	if err != nil {
		return err
	}
	if t.answerLog == userfile.Stdout {
		return &usageError{"--answer-log needs a file, and - means standard output"}
	}
	if err := errors.Join(c.SetVerifiers(sources.Fixed...), c.KeepAnswers(t.answerLog)); err != nil {
		return err
	}
	for _, file := range sources.Files {
		if err := c.AddVerifierFiles(file.Name); err != nil {
			return err
		}
	}
	env.answerKeeper = c
	if t.acceptsSigned {
		c.AcceptSignedAnswers()
	}
	if policy != nil {
		c.SetPolicy(policy)
	}
	if t.state == "" {
		return nil
	}
	return c.SetStateFile(t.state)
}

// loadTrust returns the verifier keys and the witness policy, if any. Each --verifier-key is a verifier key
// or a file of them. The policy's logs supply the keys only without --verifier-key; otherwise they are an
// additional requirement. If there are keys, verification failures get their own exit status.
func loadTrust(env *environment, exit *exitPolicy, given []string, policyFile string) (sources trust.Sources,
	policy *witness.Policy, err error) {
	for _, text := range given {
		keys, err := env.loadVerifiers("--verifier-key", text)
		if err != nil {
			return sources, nil, err
		}
		if canReread(text) {
			sources.Files = append(sources.Files, trust.KeyFile{Name: text, Keys: keys})
		} else {
			sources.Fixed = append(sources.Fixed, keys...)
		}
	}
	if policyFile != "" {
		text, err := env.awaitText(policyFile, witness.MaxPolicyBytes)
		if err != nil {
			return sources, nil, err
		}
		if policy, err = witness.ParsePolicy([]byte(text)); err != nil {
			return sources, nil, fmt.Errorf("%s: %w", policyFile, err)
		}
		for i := 0; len(given) == 0 && i < len(policy.Logs); i++ {
			sources.Fixed = append(sources.Fixed, policy.Logs[i].Verifier)
		}
		if len(sources.Keys()) == 0 {
			return sources, nil, &usageError{"--policy requires --verifier-key if the file has no log line, because witnesses cosign for many ledgers"}
		}
	}
	exit.hasTrustedKey = len(sources.Keys()) > 0
	return sources, policy, nil
}

// canReread reports whether a value of --verifier-key names a file that can be read again, unlike a
// key or a pipe.
func canReread(value string) bool {
	if _, err := client.ParseVerifiers(value); err == nil {
		return false
	}
	_, err := trust.ReadKeyFile(value)
	return err == nil
}

// loadAuditorKey returns the auditor key in the value of --auditor, or in the file that it names. It returns
// "" without that flag.
func (env *environment) loadAuditorKey(cmd *cobra.Command, given string) (string, error) {
	if !cmd.Flags().Changed("auditor") {
		return "", nil
	}
	key, err := cosig.ParseAuditorKey(given)
	if err != nil && given != "" && strings.Count(given, "+") < 2 {
		if given, err = env.awaitText(given, 4<<10); err != nil {
			return "", err
		}
		key, err = cosig.ParseAuditorKey(given)
	}
	if err != nil {
		return "", &usageError{"--auditor: " + err.Error()}
	}
	return key.String(), nil
}

// loadVerifiers returns the verifier keys in a flag's value, or in the file that it names.
func (env *environment) loadVerifiers(flag, name string) ([]string, error) {
	if keys, err := client.ParseVerifiers(name); err == nil {
		return keys, nil
	}
	if strings.Contains(name, privateKeyMark) { // do not echo it in an error
		return nil, &usageError{flag + " requires the ledger's public key, but got a private key"}
	}
	text, err := env.awaitText(name, trust.MaxKeyFileBytes)
	if errors.Is(err, os.ErrNotExist) {
		if hasAccessKey(name) {
			return nil, &usageError{flag + " requires a verifier key, but got an access key" + accessKeyHint}
		}
		return nil, &usageError{fmt.Sprintf("%s requires a verifier key, as printed by scribe checkpoint --verifier-key, or a file that contains one: %v", flag, err)}
	}
	if err != nil {
		return nil, err
	}
	keys, err := client.ParseVerifiers(text)
	if err != nil && hasAccessKey(text) {
		return nil, fmt.Errorf("%s requires a verifier key, but %s holds an access key%s", flag, name, accessKeyHint)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w; save the output of scribe checkpoint --verifier-key in the file", name, err)
	}
	return keys, nil
}
