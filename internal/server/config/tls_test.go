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

	c, err := Load(args, nil, fileOf(file+"client_ca_file = 'ca.pem'"))
	if err != nil || !c.TLS.CloseExpiredClients {
		t.Errorf("with a client CA: %+v, %v", c.TLS, err)
	}
}
