package config

import "testing"

// TestNetworksAndOriginsAreNormalized checks that networks and origins are stored in the form that
// connections and browsers report.
func TestNetworksAndOriginsAreNormalized(t *testing.T) {
	for _, c := range []struct{ key, toml, want string }{
		{"access.trusted_proxies", `["10.1.2.3/8", "::ffff:192.168.0.0/112"]`, "10.0.0.0/8,192.168.0.0/16"},
		{"access.trusted_proxies", `"127.0.0.1, ::ffff:10.0.0.1, 2001:DB8::1/32"`, "127.0.0.1,10.0.0.1,2001:db8::/32"},
		{"access.trusted_proxies", `[]`, ""},
		{"access.cors_origins", `["https://App.Example.com:443", "http://localhost:3000"]`, "https://app.example.com,http://localhost:3000"},
		{"access.cors_origins", `"http://a:80,http://a,*"`, "http://a,*"},
		{"access.allowed_hosts", `["Ledger.Example.com", "*.test", "*"]`, "ledger.example.com,*.test,*"},
		{"tier.policy.pins", `["a/", "b/"]`, "a/,b/"},
	} {
		config := Default()
		l := newLoader(&config)
		if err := l.applyFile("s.toml", []byte(c.key+" = "+c.toml)); err != nil {
			t.Error(err)
		}
		if got := l.byKey[c.key].to.formatText(); got != c.want {
			t.Errorf("%s = %s: %q, want %q", c.key, c.toml, got, c.want)
		}
	}
}
