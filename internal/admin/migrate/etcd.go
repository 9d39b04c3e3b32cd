package migrate

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/url"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A page of keys is sized to have about pageBytes, and has at most maxPageKeys. Pages are large
// because etcd counts all remaining keys for each.
const (
	pageBytes   = 4 << 20
	maxPageKeys = 32768
)

// EtcdOptions configures NewEtcd.
type EtcdOptions struct {
	Prefix          string      // import only the keys that start with it
	TLS             *tls.Config // optional
	User, Password  string      // optional
	PasswordInClear bool        // allow sending the password to another machine over plain HTTP
}

// etcd reads a running etcd cluster.
type etcd struct {
	*gateway
	prefix  string
	cluster uint64 // from the first response
}

type etcdHeader struct {
	ClusterID uint64 `json:"cluster_id,string"`
	Revision  int64  `json:"revision,string"`
}

type etcdKeyValue struct {
	Key            []byte `json:"key"`
	Value          []byte `json:"value"`
	CreateRevision int64  `json:"create_revision,string"`
	ModRevision    int64  `json:"mod_revision,string"`
	Version        int64  `json:"version,string"`
	Lease          int64  `json:"lease,string"`
}

func (kv *etcdKeyValue) toPut() change {
	return change{key: string(kv.Key), value: kv.Value,
		details: details{Version: new(kv.Version), CreateRevision: kv.CreateRevision, Lease: kv.Lease}}
}

type etcdRangeRequest struct {
	Key       []byte `json:"key"`
	End       []byte `json:"range_end,omitempty"`
	Revision  int64  `json:"revision,string"`
	Limit     int    `json:"limit,string"`
	CountOnly bool   `json:"count_only"`
}

type etcdRangeResponse struct {
	Header etcdHeader     `json:"header"`
	KVs    []etcdKeyValue `json:"kvs"`
	More   bool           `json:"more"`
}

// NewEtcd returns the source for the etcd member at address, which is a URL or HOST[:PORT]. It does
// not connect. Errors do not quote the address, which might contain a password.
func NewEtcd(address string, o EtcdOptions) (Source, error) {
	hasScheme := strings.Contains(address, "://")
	if !hasScheme && o.TLS != nil {
		address = "https://" + address
	} else if !hasScheme {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	switch {
	case strings.Contains(address, "@"):
		return nil, errors.New("the URL of etcd cannot contain a user or password; use --source-user")
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "", strings.ContainsAny(address, ",?#"):
		return nil, errors.New("expected the URL of one etcd member, such as http://127.0.0.1:2379")
	case u.Scheme == "http" && o.TLS != nil:
		return nil, errors.New("certificates for etcd require an https:// URL")
	case u.Scheme == "http" && o.User != "" && !o.PasswordInClear && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return nil, errors.New("the password would be sent to etcd unencrypted; use https://, or --key-in-clear")
	case !hasScheme && u.Port() == "":
		u.Host = net.JoinHostPort(u.Hostname(), "2379")
	}
	return &etcd{gateway: newGateway(strings.TrimRight(u.String(), "/"), o), prefix: o.Prefix}, nil
}

func (e *etcd) keyPrefix() string { return e.prefix }

func (e *etcd) inspect(ctx context.Context) (x extent, _ error) {
	probe := etcdRangeRequest{Key: []byte(cmp.Or(e.prefix, "\x00")), CountOnly: true}
	response, err := e.readRange(ctx, probe)
	if err != nil {
		return x, e.describe(err)
	}
	x = extent{name: fmt.Sprintf("etcd cluster %x", e.cluster), last: response.Header.Revision, isRemote: true}
	// Bisect for the oldest readable revision. Revision 1 is the empty store.
	oldest := int64(1)
	for readable := x.last; oldest < readable; {
		probe.Revision = oldest + (readable-oldest)/2
		switch _, err := e.readRange(ctx, probe); {
		case err == nil:
			readable = probe.Revision
		case errors.Is(e.describe(err), errCompacted):
			oldest = probe.Revision + 1
		default:
			return x, e.describe(err)
		}
	}
	if oldest > 1 {
		x.compacted = oldest
		x.notes = append(x.notes, fmt.Sprintf("etcd was compacted at revision %d: it no longer has the values that "+
			"were overwritten or deleted up to then, so only the state at that revision and later changes can be "+
			"imported and compared", oldest))
	}
	return x, nil
}

func (e *etcd) readRange(ctx context.Context, request etcdRangeRequest) (response etcdRangeResponse, err error) {
	if err = e.call(ctx, "/v3/kv/range", request, &response); err == nil {
		err = e.checkHeader(response.Header)
	}
	return response, err
}

// checkHeader returns an error unless a response is from the same cluster as the first.
func (e *etcd) checkHeader(h etcdHeader) error {
	if h.ClusterID == 0 {
		return errNotGateway
	}
	e.cluster = cmp.Or(e.cluster, h.ClusterID)
	if h.ClusterID != e.cluster {
		return fmt.Errorf("the responses come from two clusters, %x and %x", e.cluster, h.ClusterID)
	}
	return nil
}

// scan calls visit for each key that is live at a revision, in key order.
func (e *etcd) scan(ctx context.Context, revision int64, visit func(*etcdKeyValue) error) error {
	// As the end of a range, a zero byte means that the range has no upper bound.
	request := etcdRangeRequest{Key: []byte(cmp.Or(e.prefix, "\x00")), End: []byte(cmp.Or(string(access.After(e.prefix)), "\x00")),
		Revision: revision, Limit: 16}
	for {
		page, err := e.readRange(ctx, request)
		if errors.Is(err, errMessageTooLarge) && request.Limit > 1 {
			request.Limit = max(request.Limit/16, 1)
			continue
		}
		if err != nil {
			return e.describe(err)
		}
		size := 1
		for i := range page.KVs {
			kv := &page.KVs[i]
			if string(kv.Key) < string(request.Key) {
				return e.describe(errNotGateway)
			}
			if err := visit(kv); err != nil {
				return err
			}
			request.Key, size = []byte(string(kv.Key)+"\x00"), size+len(kv.Key)+len(kv.Value)
		}
		if !page.More || len(page.KVs) == 0 {
			return nil
		}
		request.Limit = min(1+request.Limit*(pageBytes>>10)/(1+size>>10), 4*request.Limit, maxPageKeys)
	}
}

func (e *etcd) liveKeys(ctx context.Context, revision int64) iter.Seq2[*change, error] {
	return sequence(func(emit func(*change) error) error {
		return e.scan(ctx, revision, func(kv *etcdKeyValue) error {
			c := kv.toPut()
			c.ModRevision = kv.ModRevision
			return emit(&c)
		})
	})
}

func (e *etcd) state(ctx context.Context, revision int64) (s sourceState, err error) {
	err = e.scan(ctx, revision, func(kv *etcdKeyValue) error {
		s.add(hashChange(string(kv.Key), kv.Value, false))
		if kv.Lease != 0 {
			s.leased, s.firstLeased = s.leased+1, cmp.Or(s.firstLeased, string(kv.Key))
		}
		return nil
	})
	return s, err
}

func (e *etcd) transactions(ctx context.Context, x extent, from int64) iter.Seq2[*transaction, error] {
	return sequence(func(emit func(*transaction) error) error {
		g := &grouper{emit: emit}
		if x.compacted > 0 && from <= x.compacted {
			if err := e.replayState(ctx, x.compacted, from, g); err != nil {
				return err
			}
		}
		if err := e.replayEvents(ctx, max(from, x.compacted+1, 2), x.last, g); err != nil {
			return err
		}
		return g.flush()
	})
}
