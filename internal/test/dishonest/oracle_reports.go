package dishonest

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

// period returns the states at the start and at the end of the call's period.
func (c *Call) period(state entryList) (opening, closing entryList) {
	closing = c.requested(state)
	return closing.before(c.FromTime), closing
}

// judgeReport checks that a report describes one state. If its period had ended, that state has all of
// the period, or else the report warns and has all that the client has seen.
func (tr *trial) judgeReport(isDescribed func(opening, closing entryList) bool) error {
	report := tr.result.Report
	if tr.result.Error != "" {
		return nil
	}
	hadEnded := !tr.call.ToTime.IsZero() && tr.call.ToTime.Before(tr.began)
	isFollowed := len(tr.call.requested(tr.ledger.entries)) < len(tr.ledger.entries)
	switch {
	case !hadEnded:
		// The report describes a state like any read.
	case report.MayLackEnd:
		tr.known = max(tr.known, report.Pin)
	case !isFollowed:
		return errors.New("the report does not warn that no entry follows its period")
	default:
		tr.known = tr.ledger.size()
	}
	return tr.findState(func(state entryList) bool { return isDescribed(tr.call.period(state)) })
}

// balances returns the balances of some accounts.
func (s entryList) balances(keys ...string) map[string]int64 {
	balances := map[string]int64{}
	for _, key := range keys {
		balances[key] = s.balance(key)
	}
	return balances
}

func (tr *trial) judgeBooks() error {
	report, entries := tr.result.Report, tr.ledger.entries
	err := tr.judgeReport(func(opening, closing entryList) bool {
		return report.FirstSeq == uint64(len(opening)) && report.EndSeq == uint64(len(closing))
	})
	if err != nil || tr.result.Error != "" {
		return err
	}
	for _, key := range accountKeys {
		opening, closing := entries[:report.FirstSeq].balance(key), entries[:report.EndSeq].balance(key)
		if report.Opening[key] != opening || report.Closing[key] != closing {
			return fmt.Errorf("%s opens with %d and closes with %d", key, opening, closing)
		}
	}
	period := entries[report.FirstSeq:report.EndSeq]
	changes := filter(period.changes(accountPrefix), func(e *client.Entry) bool {
		seq, exists := entries.transferOf(e.Seq)
		return !exists || !entries.isPaid(seq)
	})
	if !slices.Equal(report.Changes, changes.seqs()) {
		return fmt.Errorf("the changes without a transfer are %v", changes.seqs())
	}
	replacing := filter(period.changes(recordPrefix), func(e *client.Entry) bool {
		replaced := entries[:e.Seq].live(e.Key)
		return replaced != nil && entries.recordAt(replaced.Seq) != nil
	})
	if !slices.Equal(report.Replaced, replacing.seqs()) {
		return fmt.Errorf("the entries that replace a record are %v", replacing.seqs())
	}
	return nil
}

func (tr *trial) judgePeriodStatement() error {
	report, key := tr.result.Report, tr.call.Key
	if err := tr.judgeLines(); err != nil {
		return err
	}
	return tr.judgeReport(func(opening, closing entryList) bool {
		hasBalances := maps.Equal(report.Opening, opening.balances(key)) && maps.Equal(report.Closing, closing.balances(key))
		return hasBalances && tr.hasItems(closing[len(opening):].versions(key))
	})
}
