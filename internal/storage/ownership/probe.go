package ownership

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// ClusterTagHeader is the header of /health that has the ClusterTag of the node's cluster.
const ClusterTagHeader = "Scribe-Cluster-Tag"

// ClusterTag returns a value by which a caller without credentials recognizes a cluster whose ID it
// already knows.
func ClusterTag(clusterID string) string {
	sum := sha256.Sum256([]byte("scribe-cluster-tag-v1\n" + clusterID))
	return hex.EncodeToString(sum[:8])
}

// MaxEndpoints limits Record.Endpoints.
const MaxEndpoints = 16

const probeTimeout = 3 * time.Second

// ErrRunning indicates that the owner of a backup location responds.
var ErrRunning = errors.New("is running")

// CheckGone returns an error unless the owner of a backup location, which renews nothing, has
// evidently stopped: it responds at none of its endpoints, and either the cluster successor has
// replaced it at one of them, or all of them are closed or serve other clusters. Silence is no
// evidence. settings has the client certificate, and may be nil.
//
// The endpoints come from the store, so CheckGone sends no access key. It accepts any certificate,
// because a restored cluster may have another CA.
func (r *Record) CheckGone(ctx context.Context, successor string, settings *tls.Config) error {
	config := &tls.Config{InsecureSkipVerify: true}
	if settings != nil {
		config.Certificates, config.GetClientCertificate = settings.Certificates, settings.GetClientCertificate
	}
	transport := &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	endpoints := r.Endpoints[:min(len(r.Endpoints), MaxEndpoints)]
	tags := make([]string, len(endpoints))
	var probes sync.WaitGroup
	for i, endpoint := range endpoints {
		if host, _ := os.Hostname(); r.Place == "" || r.Place == host || !isLoopback(endpoint) {
			probes.Go(func() { tags[i] = readTag(ctx, transport, endpoint) })
		}
	}
	probes.Wait()
	if i := slices.Index(tags, ClusterTag(r.Cluster)); i >= 0 {
		return fmt.Errorf("%w at %.300s", ErrRunning, endpoints[i])
	}
	if i := slices.Index(tags, ""); i >= 0 && !slices.Contains(tags, ClusterTag(successor)) {
		return fmt.Errorf("may be running, out of reach at %.300s", endpoints[i])
	}
	return nil
}

func isLoopback(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

// readTag returns the tag of the cluster at an endpoint, "closed" if nothing listens there, or "" if
// it cannot tell.
func readTag(ctx context.Context, transport *http.Transport, endpoint string) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(endpoint, "/")+"/health", nil)
	if err != nil {
		return ""
	}
	response, err := transport.RoundTrip(request)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "closed"
	}
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	return response.Header.Get(ClusterTagHeader)
}
