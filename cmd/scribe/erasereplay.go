package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// replayList implements scribe erase --replay.
func (ec *eraseCmd) replayList(ctx context.Context, c *client.Client) error {
	list, err := readInterruptibly(ec.env.interrupted, func() (list []client.SubjectStatus, err error) {
		err = ec.env.withTextStream(ec.replay, func(in io.Reader) (err error) {
			list, err = readSubjectList(in)
			return err
		})
		return list, err
	})
	if err != nil {
		return fmt.Errorf("nothing was changed: %s: %w", ec.replay, err)
	}
	subjects := humanize.Count(len(list), "subject", "subjects")
	if err := ec.prompt.confirmChange(ec.yes, "permanently repeats the erasures and legal holds of "+subjects); err != nil {
		return err
	}
	held := 0
	for i, s := range list {
		switch _, err := c.ReplaySubject(ctx, s); {
		case client.IsCode(err, client.CodeLegalHold):
			fmt.Fprintf(ec.env.stderr, "scribe: subject %s was not erased, because it is under a legal hold\n", s.ID)
			held++
		case err != nil:
			return fmt.Errorf("stopped after %d of %s: %w; it is safe to run the command again", i, subjects, err)
		}
	}
	if held > 0 {
		return fmt.Errorf("%d of %s were not erased; end their holds with scribe subject release --id, and run the command again", held, subjects)
	}
	return ec.out.printResult(map[string]int{"subjects": len(list)}, "%s replayed", subjects)
}

// readSubjectList reads the output of scribe subject list --json, or pages of the HTTP API's list.
func readSubjectList(in io.Reader) (list []client.SubjectStatus, _ error) {
	type item struct {
		ID     *erasure.SubjectID `json:"subject_id"`
		Erased *uint32            `json:"erased_through"`
		Hold   bool               `json:"hold"`
	}
	for d := json.NewDecoder(in); ; {
		var page struct {
			item
			Subjects []item `json:"subjects"`
		}
		err := d.Decode(&page)
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if page.Subjects == nil {
			page.Subjects = []item{page.item}
		}
		for _, s := range page.Subjects {
			if err == nil && (s.ID == nil || s.Erased == nil) {
				err = errors.New("subject_id or erased_through is missing")
			}
			if err == nil {
				list = append(list, client.SubjectStatus{ID: s.ID.String(), ErasedThrough: *s.Erased, Hold: s.Hold})
			}
		}
		if err != nil {
			return nil, fmt.Errorf("item %d: %w; expected the output of scribe subject list --json", len(list)+1, err)
		}
	}
}
