package bulk

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// maxUncheckedBytes limits the values that wait for the check of their subjects.
const maxUncheckedBytes = 4 << 20

// queueWrite queues a record for writing, unless its subject turns out to be erased. The subjects
// are checked in groups, so the caller must finally call checkSubjects.
func (m *importer) queueWrite(ctx context.Context, it *item) error {
	if it.Subject == "" || m.IncludeErased {
		return m.acceptWrite(it)
	}
	m.unchecked, m.uncheckedBytes = append(m.unchecked, it), m.uncheckedBytes+len(it.Value)
	if len(m.unchecked) < client.MaxErasedSubjects && m.uncheckedBytes < maxUncheckedBytes {
		return nil
	}
	return m.checkSubjects(ctx)
}

// checkSubjects skips the unchecked records whose subject is erased, and accepts the others. That
// also covers a key which was deleted after the erasure, or was never written.
func (m *importer) checkSubjects(ctx context.Context) error {
	if len(m.unchecked) == 0 {
		return nil
	}
	puts := make([]client.BatchOp, len(m.unchecked))
	for i, it := range m.unchecked {
		puts[i] = it.batchOp()
	}
	erased, err := m.c.FindErasedPuts(ctx, puts)
	if err != nil {
		return fmt.Errorf("looking for erased subjects: %w", err)
	}
	for i, it := range m.unchecked {
		if erased[i] {
			m.result.Erased++
		} else if err := m.acceptWrite(it); err != nil {
			return err
		}
	}
	m.unchecked, m.uncheckedBytes = nil, 0
	return nil
}

// acceptWrite plans the write of a record whose subject is not erased, or is to be written anyway.
func (m *importer) acceptWrite(it *item) error {
	if it.revivesExpired {
		// The record is either a new one, or the expired value from an old file. The ledger can no longer tell.
		isWanted := m.IncludeExpired || m.IncludeErased || m.File.Log
		if !isWanted {
			return fmt.Errorf("%s would replace the expired value of the key %q, and start its retention again; "+
				"--skip-expired or --keep-existing skips such records, and --include-expired writes them", m.describeOrigin(it), it.Key)
		}
		m.renewed++
	}
	if m.DryRun {
		m.result.countWrite(it)
		return nil
	}
	return m.missing.add(it)
}
