package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// The methods in this file manage the store of the subjects' keys, and require the admin role.
// BackUpKeyStore also accepts the backup role.

const (
	keyStorePath     = "/v1/admin/keystore/"
	maxRestoreBatch  = 1000
	maxKeyObjectLine = 1 << 20
)

// RotateMasterKey wraps the key store with the first key of the nodes' master key file, and returns
// the new version of the keyring.
func (c *Client) RotateMasterKey(ctx context.Context) (version uint32, err error) {
	var w struct {
		Version uint32 `json:"version"`
	}
	err = c.postErasure(ctx, keyStorePath+"rotate", nil, true, &w)
	return w.Version, err
}

// BackUpKeyStore writes a backup of the key store to w, and returns the number of its objects. The
// keys in it are wrapped by the master key. After an error, the output is incomplete.
func (c *Client) BackUpKeyStore(ctx context.Context, w io.Writer) (objects int, err error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, target: keyStorePath + "backup", unread: true, limit: 1 << 20})
	if err != nil {
		return 0, err
	}
	defer a.unread.Close()
	for _, err := range keyObjects(io.TeeReader(a.unread, w)) {
		if err != nil {
			return 0, err
		}
		objects++
	}
	return objects, nil
}

// A KeyStoreRestore is the result of [Client.RestoreKeyStore].
type KeyStoreRestore struct {
	Restored int `json:"restored"` // objects of the backup that the key store has now
	Skipped  int `json:"skipped"`  // keys that the ledger has erased, and outdated keyrings
	Live     int `json:"live"`     // keys in the key store afterwards
	// Destroyed counts the erased keys that were found in the key store and deleted.
	Destroyed int `json:"destroyed"`
	// Recorded counts the erasures that only the key store knew of, and that the ledger has now
	// recorded. Held counts the erasures that were not recorded because of a legal hold.
	Recorded int `json:"recorded"`
	Held     int `json:"held"`
	// Missing counts the keys that values need, and that the key store still lacks.
	Missing int `json:"missing,omitempty"`
	// Rejected counts the keys of the backup that are corrupt or belong to another key store.
	Rejected int `json:"rejected,omitempty"`
}

// ErrKeysMissing indicates that [Client.RestoreKeyStore] has finished, and that values still lack their keys.
var ErrKeysMissing = errors.New("values cannot be read")

// RestoreKeyStore adds the objects of a backup to the key store, except for erased keys. It then
// completes every erasure that the ledger or the key store records. It is idempotent. If keys are still
// missing, it returns the result with ErrKeysMissing.
func (c *Client) RestoreKeyStore(ctx context.Context, backup io.Reader) (out KeyStoreRestore, _ error) {
	var batch []json.RawMessage
	flush := func() error {
		var part KeyStoreRestore
		err := c.postErasure(ctx, keyStorePath+"restore", batch, true, &part)
		out.Rejected += part.Rejected
		out.Restored, out.Skipped, batch = out.Restored+part.Restored, out.Skipped+part.Skipped, batch[:0]
		return err
	}
	for object, err := range keyObjects(backup) {
		if err != nil {
			return out, err
		}
		if c.opts.thresholds.IsReached("client.maxRestoreBatch", len(batch), maxRestoreBatch) {
			if err := flush(); err != nil {
				return out, err
			}
		}
		batch = append(batch, bytes.Clone(object))
	}
	if err := flush(); err != nil {
		return out, err
	}
	err := c.postErasure(ctx, keyStorePath+"sweep", nil, true, &out)
	if err == nil && out.Missing > 0 {
		return out, fmt.Errorf("%w, because %s still missing", ErrKeysMissing, humanize.Count(out.Missing, "key is", "keys are"))
	}
	return out, err
}

// KeyLossOptions configures [Client.RecordKeyLoss].
type KeyLossOptions struct {
	DryRun bool // report what would be given up, and change nothing
	// WholeStore allows giving up all keys, if the key store is empty or no master key opens it.
	WholeStore bool
}

// A KeyLoss is the result of [Client.RecordKeyLoss].
type KeyLoss struct {
	Keys       int  `json:"keys"`
	WholeStore bool `json:"whole_store"` // the ledger continues with a new keyring
}

// RecordKeyLoss gives up the keys that values need and that the key store lacks. Their values then
// have Entry.Lost set, and no longer count as a fault. It reads every key, and is idempotent.
func (c *Client) RecordKeyLoss(ctx context.Context, o KeyLossOptions) (out KeyLoss, err error) {
	var q query
	q.addFlag("dry_run", o.DryRun)
	q.addFlag("whole_store", o.WholeStore)
	err = c.postErasure(ctx, keyStorePath+"loss"+q.String(), nil, !o.DryRun, &out)
	return out, err
}

// keyObjects yields the objects of a backup, and fails unless the backup is whole. Each slice is
// valid only until the next one is yielded.
func keyObjects(backup io.Reader) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if err := scanKeyObjects(backup, func(object []byte) bool { return yield(object, nil) }); err != nil {
			yield(nil, fmt.Errorf("client: the backup of the key store: %w", err))
		}
	}
}

func scanKeyObjects(backup io.Reader, yield func([]byte) bool) error {
	lines := bufio.NewScanner(backup)
	lines.Buffer(nil, maxKeyObjectLine)
	count, ended := 0, false
	for number := 1; lines.Scan(); number++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		var line struct {
			Name    string `json:"name"`
			Objects *int   `json:"objects"`
			wireFailure
		}
		switch err := json.Unmarshal(lines.Bytes(), &line); {
		case err == nil && line.Code != "":
			return line.toError("the server", nil)
		case err != nil || ended || (line.Name == "" && line.Objects == nil):
			return errors.Join(fmt.Errorf("line %d is not an object of a key store", number), lines.Err())
		case line.Objects == nil:
			count++
			if !yield(lines.Bytes()) {
				return nil
			}
		case *line.Objects != count || count == 0:
			return fmt.Errorf("it has %d objects, but its last line counts %d", count, *line.Objects)
		default:
			ended = true
		}
	}
	if lines.Err() == nil && !ended {
		return fmt.Errorf("it is incomplete: the last line is missing after %d objects", count)
	}
	return lines.Err()
}
