package main

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
)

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
	o.TLS = settings.TLS
	return nil
}
