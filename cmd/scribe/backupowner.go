package main

import (
	"context"
	"crypto/tls"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// ownerProbeTimeout limits the search for the owner of a backup location.
const ownerProbeTimeout = 5 * time.Second

// completeOwnerOptions sets how a backup records its cluster's endpoints, and looks for another owner.
func (cn *connector) completeOwnerOptions(o *backup.OwnerOptions) error {
	r, err := cn.resolveTarget()
	if err != nil {
		return err
	}
	settings, err := r.clientOptions(client.Options{})
	if err != nil {
		return err
	}
	o.Endpoints = func(members []string) []string {
		urls, scheme := slices.Clone(r.endpoints), "http://"
		if slices.ContainsFunc(urls, func(url string) bool { return strings.HasPrefix(url, "https://") }) {
			scheme = "https://"
		}
		urls = slices.DeleteFunc(urls, func(url string) bool { return strings.Contains(url, "@") }) // may have a password
		for _, addr := range members {
			if addr != "" {
				urls = append(urls, scheme+addr)
			}
		}
		return urls
	}
	o.FindCluster = func(ctx context.Context, cluster string, urls []string) string {
		return findCluster(ctx, settings.TLS, cluster, urls)
	}
	return nil
}

// findCluster returns one of the URLs at which a node of a cluster responds, or "". The URLs come from
// the backup, so it sends no access key. It accepts any certificate, because a rehearsal may have
// another CA than production, and a false response can only make the backup refuse.
func findCluster(ctx context.Context, settings *tls.Config, cluster string, urls []string) string {
	config := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // see above
	if settings != nil {
		config.Certificates, config.GetClientCertificate = settings.Certificates, settings.GetClientCertificate
	}
	transport := &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	ctx, cancel := context.WithTimeout(ctx, ownerProbeTimeout)
	defer cancel()
	found := make(chan string, len(urls)+1)
	var probes sync.WaitGroup
	for _, url := range urls {
		probes.Go(func() {
			request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(url, "/")+"/health", nil)
			if err != nil {
				return
			}
			if response, err := transport.RoundTrip(request); err == nil {
				if response.Body.Close(); response.Header.Get(nodeapi.ClusterTagHeader) == nodeapi.ClusterTag(cluster) {
					found <- url
					cancel()
				}
			}
		})
	}
	probes.Wait()
	found <- ""
	return <-found
}
