package gateway

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

type postedRequest struct {
	Key      string  `json:"key"`
	Before   *uint64 `json:"before"`
	Limit    *int    `json:"limit"`
	FromTime string  `json:"from_time"`
	ToTime   string  `json:"to_time"`
}

type postedPage struct {
	Lines  []postedLine     `json:"lines"`
	More   bool             `json:"more"`
	Proven *calljson.Proven `json:"proven,omitempty"` // of the first line
}

type postedLine struct {
	Seq             uint64   `json:"seq"`
	Time            string   `json:"time"`
	Writer          string   `json:"writer,omitempty"`
	Amount          string   `json:"amount,omitempty"`
	Balance         string   `json:"balance,omitempty"`
	Transfer        string   `json:"transfer,omitempty"`
	Hold            string   `json:"hold,omitempty"`
	Accounts        []string `json:"accounts,omitempty"`
	Data            string   `json:"data,omitempty"`
	DataUnavailable bool     `json:"data_unavailable,omitempty"`
}

func toPostedLine(l *client.PostedLine) postedLine {
	format := func(n *big.Int) string {
		if n == nil {
			return ""
		}
		return n.String()
	}
	return postedLine{Seq: l.Seq, Time: l.Time.Format(humanize.TimeLayout), Writer: l.Writer, Amount: format(l.Amount),
		Balance: format(l.Balance), Transfer: l.TransferKey, Hold: l.HoldKey, Accounts: l.Accounts,
		Data: string(l.Data), DataUnavailable: l.DataUnavailable}
}

// size returns the bytes of the fields that can be long.
func (l *postedLine) size() int {
	size := len(l.Transfer) + len(l.Hold) + len(l.Data)
	for _, account := range l.Accounts {
		size += len(account)
	}
	return size
}

// parseTime returns the zero time for an empty field.
func parseTime(field, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || t.IsZero() {
		return t, badRequest("%s must be a time such as 2026-03-01T00:00:00Z", field)
	}
	return t, nil
}

func (r *postedRequest) options() (o client.StatementOptions, _ error) {
	from, fromErr := parseTime("from_time", r.FromTime)
	to, toErr := parseTime("to_time", r.ToTime)
	if err := cmp.Or(checkKey(r.Key), fromErr, toErr); err != nil {
		return o, err
	}
	if !to.IsZero() && !from.Before(to) {
		return o, badRequest("from_time must be before to_time")
	}
	return client.StatementOptions{Before: r.Before, From: from, To: to}, nil
}

func (s *server) readPostedStatement(ctx context.Context, c *call) (any, error) {
	var r postedRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	o, err := r.options()
	if err != nil {
		return nil, err
	}
	b, err := c.beginPage(ctx, pageFields{Limit: r.Limit})
	if err != nil {
		return nil, err
	}

	page, size := postedPage{Lines: []postedLine{}}, 0
	for l, err := range s.client.PostedStatement(ctx, r.Key, o) {
		if asProvenAbsence(err) != nil {
			break
		} else if err != nil {
			return nil, err
		}

		line := toPostedLine(l)
		size += line.size()
		page.More = len(page.Lines) == b.limit || (len(page.Lines) > 0 && size > maxPageBytes)
		if page.More {
			break
		}
		if page.Proven == nil {
			page.Proven, err = c.stateGuarantee(l.Proven)
			if err != nil {
				return nil, err
			}
		}
		page.Lines = append(page.Lines, line)
		c.noteSent(l.Seq, l.Seq)
	}
	return page, nil
}

type openHoldsRequest struct {
	Key    string  `json:"key"`
	Before *uint64 `json:"before"`
}

type openHoldList struct {
	Holds  []openHold       `json:"holds"`
	Proven *calljson.Proven `json:"proven,omitempty"` // of the first hold
}

type openHold struct {
	Key             string `json:"key"`
	Amount          string `json:"amount"`
	Seq             uint64 `json:"seq"`
	Time            string `json:"time"`
	Deadline        string `json:"deadline"`
	Data            string `json:"data,omitempty"`
	DataUnavailable bool   `json:"data_unavailable,omitempty"`
}

func (s *server) readOpenHolds(ctx context.Context, c *call) (any, error) {
	var r openHoldsRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	if err := checkKey(r.Key); err != nil {
		return nil, err
	}
	if err := c.turn.acquire(ctx); err != nil {
		return nil, err
	}

	holds, err := s.client.OpenHolds(ctx, r.Key, client.OpenHoldsOptions{Before: r.Before})
	if errors.Is(err, client.ErrHoldsUnreadable) {
		return nil, newProblem(http.StatusConflict, codeIncomplete, err.Error())
	} else if err != nil {
		return nil, err
	}

	list := openHoldList{Holds: []openHold{}}
	for _, h := range holds {
		list.Holds = append(list.Holds, openHold{Key: h.Key, Amount: h.Amount.String(), Seq: h.Seq, Time: h.Time.Format(humanize.TimeLayout),
			Deadline: h.Deadline.Format(humanize.TimeLayout), Data: string(h.Data), DataUnavailable: h.DataUnavailable})
		c.noteSent(h.Seq, h.Seq)
	}
	if len(holds) > 0 {
		list.Proven, err = c.stateGuarantee(holds[0].Proven)
	}
	return list, err
}

func (s *server) readUnit(ctx context.Context, c *call) (any, error) {
	var r accountRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	if err := checkKey(r.Key); err != nil {
		return nil, err
	}

	unit, err := s.client.Unit(ctx, r.Key)
	return struct {
		Key string `json:"key"`
		client.Unit
	}{r.Key, unit}, err
}
