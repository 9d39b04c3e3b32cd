package migrate

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// gatewayTimeout limits the wait for a response, and for more of its body.
const gatewayTimeout = 2 * time.Minute

// A gateway is a client of etcd's JSON gateway. It is not safe for concurrent use.
type gateway struct {
	url            string
	http           *http.Client
	user, password string
	token          string
}

func newGateway(url string, o EtcdOptions) *gateway {
	return &gateway{url: url, user: o.User, password: o.Password, http: &http.Client{
		Transport: dial.ProxyNamer{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial.Dialer{}.DialContext,
			TLSClientConfig: o.TLS, IdleConnTimeout: 30 * time.Second}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// call sends a request and decodes its response. It authenticates first if it has no valid token.
func (g *gateway) call(ctx context.Context, path string, request, response any) (err error) {
	for range 2 {
		if g.token == "" {
			if err := g.authenticate(ctx); err != nil {
				return err
			}
		}
		err = g.exchange(ctx, path, request, response)
		if g.user == "" || (!hasText(err, "invalid auth token") && !hasText(err, "revision of auth store is old")) {
			break
		}
		g.token = ""
	}
	return err
}

// authenticate obtains a new token, if there is a user and etcd has authentication enabled.
func (g *gateway) authenticate(ctx context.Context) error {
	g.token = ""
	if g.user == "" {
		return nil
	}
	var response struct{ Token string }
	err := g.exchange(ctx, "/v3/auth/authenticate", map[string]string{"name": g.user, "password": g.password}, &response)
	if hasText(err, "authentication is not enabled") {
		g.user, err = "", nil
	}
	g.token = response.Token
	return err
}

func (g *gateway) exchange(ctx context.Context, path string, request, response any) error {
	s, err := g.open(ctx, path, request)
	if err != nil {
		return err
	}
	defer s.close()
	return s.receive(response)
}

// open sends a request. The caller must close the stream.
func (g *gateway) open(ctx context.Context, path string, request any) (*stream, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url+path, bytes.NewReader(body))
	if err != nil {
		cancel(nil)
		return nil, err
	}
	r.Header.Set("Content-Type", jsonType)
	if g.token != "" {
		r.Header.Set("Authorization", g.token)
	}
	timer := time.AfterFunc(gatewayTimeout, func() { cancel(fmt.Errorf("no response for %v", gatewayTimeout)) })
	defer timer.Stop()
	response, err := g.http.Do(r)
	if err != nil {
		cancel(nil)
		return nil, errors.Unwrap(err) // the caller names the URL
	}
	s := &stream{ctx: ctx, body: response.Body, timer: timer, close: func() {
		_ = response.Body.Close()
		cancel(nil)
	}}
	if response.StatusCode != http.StatusOK {
		defer s.close()
		return nil, statusError(response)
	}
	s.decoder = json.NewDecoder(s)
	return s, nil
}

var errNotGateway = errors.New("the response is not from etcd's JSON gateway")

// statusError returns the error that a response reports.
func statusError(response *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(response.Body, 4096))
	var status struct{ Message string }
	switch {
	case json.Unmarshal(body, &status) == nil && status.Message != "" && response.StatusCode != http.StatusNotFound:
		return errors.New(status.Message)
	case bytes.Contains(body, []byte("CommonName")):
		return errors.New("with authentication enabled, the JSON gateway rejects client certificates that have a " +
			"common name; use one without, and --source-user")
	}
	return fmt.Errorf("%w (HTTP status %d)", errNotGateway, response.StatusCode)
}

func hasText(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

// describe adds the URL and a remedy to an error of the gateway. It does not wrap network errors,
// which callers would attribute to the ledger.
func (g *gateway) describe(err error) error {
	remedy := ""
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, errCompacted):
		return err
	case hasText(err, "has been compacted"):
		return errCompacted
	case errors.As(err, new(x509.UnknownAuthorityError)):
		remedy = "; specify the CA that issued etcd's certificate with --source-ca-file"
	case hasText(err, "tls: certificate required"), hasText(err, "tls: bad certificate"), hasText(err, "tls: unknown certificate"):
		remedy = "; specify a client certificate that etcd trusts with --source-cert-file and --source-key-file"
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		remedy = "; use http://"
	case hasText(err, "user name is empty"):
		remedy = "; specify a user with --source-user"
	case hasText(err, "permission denied"):
		remedy = "; the user must be able to read all keys, even with --source-prefix"
	case errors.Is(err, errNotGateway):
		remedy = "; check that this is a client URL with the right scheme, and that etcd has --enable-grpc-gateway"
	case !hasText(err, "etcdserver:"):
		remedy = "; check that etcd is running, and whether it uses http:// or https://"
	}
	return fmt.Errorf("reading etcd at %s: %v%s", g.url, err, remedy)
}
