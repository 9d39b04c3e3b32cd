package config

import (
	"strings"
	"testing"
)

func TestClosingExpiredClientsNeedsClientCA(t *testing.T) {
	const file = "[tls]\ncert_file = 'a.pem'\nkey_file = 'a-key.pem'\nclose_expired_clients = true\n"
	args := []string{"--config", "s.toml"}

	_, err := Load(args, nil, fileOf(file))
	if err == nil || !strings.Contains(err.Error(), "tls.close_expired_clients") || !strings.Contains(err.Error(), "also set tls.client_ca_file") {
		t.Errorf("without a client CA: %v", err)
	}
}

func TestExpiredClientsAreClosedByDefault(t *testing.T) {
	const file = "[tls]\ncert_file = 'a.pem'\nkey_file = 'a-key.pem'\n"
	for more, want := range map[string]bool{
		"":                          false,
		"client_ca_file = 'ca.pem'": true,
		"client_ca_file = 'ca.pem'\nclose_expired_clients = false": false,
	} {
		c := mustLoad(t, []string{"--config", "s.toml"}, nil, file+more)
		if c.TLS.CloseExpiredClients != want {
			t.Errorf("%q: got %v", more, c.TLS.CloseExpiredClients)
		}
	}
}
