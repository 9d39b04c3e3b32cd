package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/witness"
)

// witnessPolicy reads witness.policy_file, or returns nil if it is unset. Errors are of type
// *config.Error and name the file and line.
func witnessPolicy(c config.Config) (*witness.Policy, error) {
	file := c.Witness.PolicyFile
	if file == "" {
		return nil, nil
	}
	text, err := readPolicy(file)
	if err != nil {
		return nil, &config.Error{Source: "configuration", Key: "witness.policy_file", Problem: file + " " + err.Error()}
	}
	policy, err := witness.ParsePolicy(text)
	if err != nil {
		return nil, policyConfigError(file, err)
	}
	if err := policy.Askable(); err != nil {
		return nil, policyConfigError(file, err)
	}
	return policy, nil
}

// checkPolicyOrigin returns an error if the configuration and signing keys show that the policy is
// for a different log.
func checkPolicyOrigin(c config.Config, policy *witness.Policy, keys []*sign.Key) error {
	if policy == nil {
		return nil
	}
	var origins []string
	if c.Signing.Origin != "" {
		origins = append(origins, c.Signing.Origin)
	}
	for _, k := range keys {
		origins = append(origins, k.Origin())
	}
	if err := policy.Names(origins...); err != nil {
		return policyConfigError(c.Witness.PolicyFile, err)
	}
	return nil
}

// policyConfigError converts a policy error to a configuration error with the file and line.
func policyConfigError(file string, err error) error {
	var wrong *witness.PolicyError
	if !errors.As(err, &wrong) {
		return err
	}
	where, problem := file, "the policy "+wrong.Problem
	if wrong.Line > 0 {
		where, problem = fmt.Sprintf("%s:%d", file, wrong.Line), wrong.Problem
	}
	return &config.Error{Source: where, Key: "witness.policy_file", Problem: problem}
}

// readPolicy reads a policy file. It rejects one that others can write, because the policy
// determines which checkpoints are trusted.
func readPolicy(file string) ([]byte, error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("does not exist")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", errors.Unwrap(err))
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot be read: %w", errors.Unwrap(err))
	case info.IsDir():
		return nil, errors.New("is a directory")
	case runtime.GOOS != "windows" && info.Mode().Perm()&0o022 != 0:
		return nil, fmt.Errorf("can be changed by others (mode %04o), who could then choose the trusted witnesses: run "+
			"chmod go-w on it, and check its contents", info.Mode().Perm())
	}
	b, err := io.ReadAll(io.LimitReader(f, witness.MaxPolicyBytes+1))
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", errors.Unwrap(err))
	}
	if len(b) > witness.MaxPolicyBytes {
		return b, nil // decoding could shorten it below the limit, which the parser reports
	}
	return []byte(plaintext.Decode(b)), nil
}
