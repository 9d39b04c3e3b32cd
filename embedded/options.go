package embedded

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/trust"
)

// An Option configures [Open] or [OpenMemory].
type Option func(*settings) error

// settings is the result of the options.
type settings struct {
	logger           *slog.Logger
	accessKey        string
	stateFile        string
	masterKeyFile    string
	masterKeyCommand []string
	wrapsKey         bool
	verifiers        []string
	acceptsLoss      bool
	hasErasures      bool
	unprovenWrites   bool
	isPinned         bool // verifiers or stateFile identify an existing ledger
}

func newSettings(opts []Option) (settings, error) {
	s := settings{logger: slog.New(slog.DiscardHandler)}
	for _, apply := range opts {
		if err := apply(&s); err != nil {
			return s, err
		}
	}
	return s, nil
}

// WithLogger sends the ledger's log to logger. By default, or if logger is nil, it is discarded.
func WithLogger(logger *slog.Logger) Option {
	return func(s *settings) error {
		if logger != nil {
			s.logger = logger
		}
		return nil
	}
}

// WithVerifiers makes the client trust these verifier keys and their successors, instead of the key
// that it finds in the ledger. Open fails unless the ledger exists and is signed by one of them.
func WithVerifiers(keys ...string) Option {
	return func(s *settings) error {
		if len(keys) == 0 {
			return errors.New("WithVerifiers needs at least one verifier key")
		}
		for _, text := range keys {
			parsed, err := client.ParseVerifiers(text)
			if err != nil {
				return fmt.Errorf("invalid verifier key: %w", err)
			}
			s.verifiers, s.isPinned = append(s.verifiers, parsed...), true
		}
		return nil
	}
}

// WithUnprovenWrites makes writes return without waiting for their proofs; see
// [client.Options.UnprovenWrites]. Reads are still verified.
func WithUnprovenWrites() Option {
	return func(s *settings) error {
		s.unprovenWrites = true
		return nil
	}
}

// WithAcceptLoss lets Open continue if a restore has lost entries that the trust file covers; see
// [client.Client.AcceptLoss]. Use it once, together with the new key in WithVerifiers.
func WithAcceptLoss() Option {
	return func(s *settings) error {
		s.acceptsLoss = true
		return nil
	}
}

// WithErasuresDone states that a restored ledger lacks no erasure, like scribe disaster done erasures. Until
// then, the ledger withholds the values that have a subject; see [Restore]. Use it once, and only if nobody
// was erased after the backup. It has no effect on another ledger.
func WithErasuresDone() Option {
	return func(s *settings) error {
		s.hasErasures = true
		return nil
	}
}

// WithStateFile keeps the verifier keys and the newest verified checkpoint in a trust file; see
// [client.Options.StateFile]. The first Open creates the file, and verified reads and Close update
// it. A later Open fails if the directory holds no ledger, another ledger or an older state. Keep
// the file outside the data directory.
func WithStateFile(name string) Option {
	return func(s *settings) (err error) {
		if name == "" {
			return errors.New("WithStateFile needs a file name")
		}
		stored, err := trust.Load(name)
		if err != nil {
			return err
		}
		s.isPinned = s.isPinned || len(stored.Keys.Current) > 0
		s.stateFile, err = filepath.Abs(name)
		return err
	}
}

// WithAccessKey sets the access key of the client. A ledger that is protected by access keys
// requires one, and allows what that key's role and prefixes allow.
func WithAccessKey(key string) Option {
	return func(s *settings) error {
		s.accessKey = key
		return nil
	}
}

// WithMasterKeyFile allows writes with a subject, whose values can be erased. The file holds 32
// random bytes in base64. The keys of subjects are stored in the folder subject-keys of the data
// directory, and cannot be used without the file. Keep the file outside the data directory.
func WithMasterKeyFile(name string) Option {
	return func(s *settings) error {
		if name == "" {
			return errors.New("WithMasterKeyFile needs a file name")
		}
		s.masterKeyFile, s.masterKeyCommand = name, nil
		return nil
	}
}

// WithMasterKeyCommand is like [WithMasterKeyFile], but runs a program that prints what the file would
// hold, such as the client of a key service. The program runs once, without a shell. Open fails if
// the program fails, or takes longer than 20 seconds.
func WithMasterKeyCommand(program string, args ...string) Option {
	return func(s *settings) error {
		if program == "" {
			return errors.New("WithMasterKeyCommand needs a program")
		}
		s.masterKeyFile, s.masterKeyCommand = "", append([]string{program}, args...)
		return nil
	}
}

// WithWrappedSigningKey stores the ledger's signing keys wrapped with the master key, like the setting
// signing.wrap_key of a node. It requires [WithMasterKeyFile] or [WithMasterKeyCommand]. Keys that are
// wrapped stay wrapped if a later Open omits this option.
func WithWrappedSigningKey() Option {
	return func(s *settings) error {
		s.wrapsKey = true
		return nil
	}
}
