package transferplan

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A reader is a transfer.Reader for one request. It keeps the entries that it has read.
type reader struct {
	*Plan
	ctx     context.Context
	entries map[string]*ledger.Entry
}

func (p *Plan) newReader(ctx context.Context) *reader { return &reader{Plan: p, ctx: ctx} }

// get returns the live version of a key, or nil. It reads each key only once.
func (r *reader) get(key string) (*ledger.Entry, error) {
	if e, wasRead := r.entries[key]; wasRead {
		return e, nil
	}
	if err := r.outages.checkArchive(r.env.Ledger, []byte(key)); err != nil {
		return nil, err
	}

	e, err := r.env.Ledger.Get([]byte(key), ledger.Selector{})
	if err != nil && !errors.As(err, new(*ledger.NotFoundError)) {
		return nil, err
	}

	if r.entries == nil {
		r.entries = make(map[string]*ledger.Entry, 3)
	}
	r.entries[key] = e
	return e, nil
}

// findVersion is an accounts.Finder.
func (r *reader) findVersion(key string) (*accounts.Version, error) {
	e, err := r.get(key)
	if e == nil {
		return nil, err
	}
	return &accounts.Version{Seq: e.Seq, ContentType: e.ContentType, Value: e.Value}, nil
}

// ReadRecord implements transfer.Reader.
func (r *reader) ReadRecord(key string) (_ *transfer.Record, isLive bool, _ error) {
	e, err := r.get(key)
	if e == nil {
		return nil, false, err
	}

	// The content type of an encrypted value is that of its envelope.
	if !transfer.HasRecordType(e.ContentType, "") {
		return nil, true, nil
	}
	record, err := transfer.Parse(e.Value)
	if err != nil {
		return nil, true, nil
	}
	return record, true, nil
}

// ReadData implements transfer.Reader.
func (r *reader) ReadData(key string) (*transfer.StoredData, error) {
	e, err := r.get(key)
	if e == nil {
		return nil, err
	}

	envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType)
	if !isEncrypted {
		return &transfer.StoredData{Value: e.Value}, nil
	}
	if r.env.Keys == nil {
		return nil, nodeapi.ErrNoErasure
	}

	keys := r.env.Keys.NewReader(true) // See Plan.ReadsLedger.
	plain, err := keys.Decrypt(r.ctx, e.Key, &envelope, e.Value)
	missing, isMissing := errors.AsType[*subject.MissingKeyError](err)
	switch {
	case errors.Is(err, subject.ErrErased), isMissing && missing.IsLost:
		return nil, nil
	case err != nil:
		// A key that is only missing may be restored, and the data may then turn out to differ.
		return nil, err
	}
	return &transfer.StoredData{Subject: plain.Subject, Value: plain.Value}, nil
}

// readRecordAt returns the record that a command has appended, and its value.
func (p *Plan) readRecordAt(key []byte, seq uint64) (*transfer.Record, []byte, error) {
	e, err := p.env.Ledger.Get(key, ledger.Selector{Kind: ledger.BySeq, Seq: seq})
	if err != nil {
		return nil, nil, err
	}
	record, err := transfer.Parse(e.Value)
	return record, e.Value, err
}

// readBalances returns the balance after each add that follows the applied record in an entry.
func (p *Plan) readBalances(record *transfer.Record, at Entry) ([]string, error) {
	adds := record.EntryAdds(at.Key)
	balances := make([]string, len(adds))
	for i, add := range adds {
		e, err := p.env.Ledger.Peek([]byte(add.Key), ledger.Selector{Kind: ledger.BySeq, Seq: record.FirstAddSeq(at.Seq) + uint64(i)})
		if err != nil {
			return nil, err
		}
		balances[i] = string(e.Value)
	}
	return balances, nil
}
