package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDiscoverySettings(t *testing.T) {
	const wide = "network.raft_addr = '0.0.0.0:9001'\n"
	for file, want := range map[string]string{
		"":                                "discovers false, broadcast false, any id false, tls off",
		"cluster.expect = 3":              "discovers true, broadcast true, any id true, tls off",
		"cluster.expect = 3\nnode.id = 1": "any id false",
		"cluster.join = ['a:1', 'b:1']":   "discovers false, broadcast false, any id true",

		"cluster.expect = 3\ndiscovery.dns = 'a.test'": "discovers true, broadcast false",
		wide + "cluster = {expect = 3, secret = 's'}":  "tls require",

		wide + "cluster.expect = 3":                                   "beyond loopback requires",
		wide + "discovery.multicast = true":                           "beyond loopback requires",
		wide + "cluster = {expect = 3, secret = 's', tls = 'accept'}": "beyond loopback requires",
		"cluster.expect = 3\nnetwork.advertise_raft = 'a.test:1'":     "beyond loopback requires",
		"discovery.seeds = '10.0.0.1:1'":                              "cannot reach this node",
		"discovery.multicast = '10.0.0.1'":                            "invalid value",
		"cluster = {expect = 3, bootstrap = true}":                    "one way to bootstrap",
		"cluster = {secret = 's', secret_file = 'f'}":                 "only one of them",
	} {
		c, err := Load([]string{"--config", "s.toml"}, nil, fileOf(file))
		got := fmt.Sprintf("discovers %v, broadcast %v, any id %v, tls %s", c.Discovers(), c.Discovery.Broadcast, c.Node.AnyID, c.Cluster.TLS)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", file, got, want)
		}
	}
}
