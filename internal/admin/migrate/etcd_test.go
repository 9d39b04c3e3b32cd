package migrate

import (
	"crypto/tls"
	"testing"
)

func TestEtcdAddress(t *testing.T) {
	for _, c := range []struct {
		address, want string
		o             EtcdOptions
	}{
		{address: "localhost", want: "http://localhost:2379"},
		{address: "[::1]:1/", want: "https://[::1]:1", o: EtcdOptions{TLS: new(tls.Config)}},
		{address: "http://localhost", want: "require an https://", o: EtcdOptions{TLS: new(tls.Config)}},
		{address: "root:secret@localhost", want: "cannot contain a user"},
		{address: "localhost:1,localhost:2", want: "one etcd member"},
		{address: "etcd.invalid", want: "unencrypted", o: EtcdOptions{User: "root"}},
	} {
		s, err := NewEtcd(c.address, c.o)
		if err == nil && s.(*etcd).url != c.want || err != nil && (!hasText(err, c.want) || hasText(err, "secret")) {
			t.Errorf("%s: got %v, want %s", c.address, err, c.want)
		}
	}
}
