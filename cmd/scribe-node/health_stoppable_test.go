package main

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestStoppableWaitsUnlessTheMembersNameIsGone(t *testing.T) {
	const outage = time.Hour // of the other voter
	var (
		gone    error = &net.DNSError{IsNotFound: true}
		timeout error = &net.DNSError{IsTimeout: true}
		members       = []string{"members.test:9001"}
	)
	for _, tc := range []struct {
		name    string
		names   []string
		results []error // of the lookups, in rotation
		want    time.Duration
	}{
		{"uninstallation", members, []error{gone}, (dissolvedAfter - 1) * time.Second},
		{"name without a port", []string{"members.test"}, []error{gone}, (dissolvedAfter - 1) * time.Second},
		{"rolling update", members, []error{nil}, outage},
		{"name server down", members, []error{timeout}, outage},
		{"passing denials", members, []error{gone, gone, nil}, outage},
		{"one of two names", []string{"members.test", "members.test"}, []error{gone, nil}, outage},
		{"SRV record", []string{"_raft._tcp.members.test"}, []error{gone}, outage},
		{"no discovery by DNS", nil, []error{gone}, outage},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			lookups := 0
			w := quorumWait{names: tc.names, stderr: io.Discard}
			w.query = func() (healthReport, error) {
				return healthReport{NeededForQuorum: time.Since(start) < outage}, nil
			}
			w.lookUp = func(_ context.Context, host string) ([]string, error) {
				if host != "members.test" {
					t.Errorf("%s: looks up %q", tc.name, host)
				}
				err := tc.results[lookups%len(tc.results)]
				lookups++
				return nil, err
			}

			_, err := w.awaitStoppable()
			if waited := time.Since(start); err != nil || waited != tc.want {
				t.Errorf("%s: waited %s, want %s; error %v", tc.name, waited, tc.want, err)
			}
		})
	}
}
