package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/witness"
)

// maxKeyFileBytes bounds a file of verifier keys.
const maxKeyFileBytes = 64 << 10

// trust returns the keys that --key and --policy name, each --key a verifier key or a file with some; and the policy, nil for none. Then
// what does not hold has an exit status of its own.
func loadTrust(env *environment, exit *exitPolicy, given []string, policyFile string) (keys []string, policy *witness.Policy, err error) {
	for _, text := range given {
		some, err := env.loadVerifiers("--key", text)
		if err != nil {
			return nil, nil, err
		}
		keys = append(keys, some...)
	}
	if policyFile != "" {
		text, err := env.awaitText(policyFile, witness.MaxPolicyBytes)
		if err != nil {
			return nil, nil, err
		}
		if policy, err = witness.ParsePolicy([]byte(text)); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", policyFile, err)
		}
		for i := range policy.Logs {
			keys = append(keys, policy.Logs[i].Verifier)
		}
		if len(keys) == 0 {
			return nil, nil, &usageError{"--policy needs --key when the file has no log line: witnesses cosign for many ledgers"}
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys) // --key and the policy may name the same one
	exit.hasTrustedKey = len(keys) > 0
	return keys, policy, nil
}

// verifiersIn returns the keys that a flag's value holds, or those in the file that it names.
func (env *environment) loadVerifiers(flag, name string) ([]string, error) {
	if keys, err := client.ParseVerifiers(name); err == nil {
		return keys, nil
	}
	if strings.Contains(name, privateKeyMark) { // and is shown to nobody
		return nil, &usageError{flag + " takes the ledger's public key, and this is a private one"}
	}
	text, err := env.awaitText(name, maxKeyFileBytes)
	if errors.Is(err, os.ErrNotExist) {
		return nil, &usageError{fmt.Sprintf("%s takes a verifier key, as scribe checkpoint --key prints it, or a file with it: %v", flag, err)}
	}
	if err != nil {
		return nil, err
	}
	keys, err := client.ParseVerifiers(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return keys, nil
}
