package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestDefaultsFitTheMemory(t *testing.T) {
	for _, c := range []struct {
		mib     int
		environ string
		want    [5]int64 // MiB of memtable, cache, value, batch, requests
		warning string
	}{
		{4096, "", [5]int64{64, 128, 32, 64, 256}, ""},
		{1024, "", [5]int64{32, 64, 32, 64, 128}, ""},
		{512, "", [5]int64{16, 32, 32, 32, 64}, ""},
		{256, "", [5]int64{8, 16, 16, 16, 32}, ""},
		{128, "", [5]int64{4, 8, 8, 8, 16}, "give it 256MiB"},
		{4096, "SCRIBE_LIMITS_MEMORY_BYTES=256M", [5]int64{8, 16, 16, 16, 32}, ""},
		{256, "SCRIBE_STORAGE_SEAL_BYTES=64M", [5]int64{64, 16, 16, 16, 32}, "lower storage.seal_bytes"},
		{256, "SCRIBE_LIMITS_MAX_VALUE_BYTES=40M", [5]int64{8, 16, 40, 16, 40}, ""},
	} {
		files := map[string]string{"/proc/self/cgroup": "0::/", "/proc/self/mountinfo": "1 1 0:1 / /c rw - cgroup2 cgroup2 rw",
			"/c/memory.max": fmt.Sprint(int64(c.mib) << 20)}
		got, err := Load([]string{"config", "print"}, []string{c.environ}, func(name string) ([]byte, error) { return []byte(files[name]), nil })
		if err != nil {
			t.Fatal(err)
		}
		sizes := [5]int64{got.Storage.SealBytes >> 20, got.Storage.BlockCacheBytes >> 20, got.Limits.MaxValueBytes >> 20,
			got.Limits.MaxBatchBytes >> 20, got.Limits.MaxInflightBytes >> 20}
		if w := got.MemoryWarning(); sizes != c.want || !strings.Contains(w, c.warning) || (w == "") != (c.warning == "") {
			t.Errorf("%+v: %v, %q", c, sizes, w)
		}
		if got.Memory.Small() && int64(got.Limits.MaxConnections) != 4*got.Memory.Bytes>>20 {
			t.Errorf("%+v: %d connections", c, got.Limits.MaxConnections)
		}
		origin := fmt.Sprintf("# scaled to %dMiB of memory (/c/memory.max)", c.mib)
		if strings.Contains(fmt.Sprint(got.Settings), origin) != (c.mib < 2048) {
			t.Errorf("%+v is printed as %v", c, got.Settings)
		}
	}
}

func TestServiceLinksAreIgnored(t *testing.T) {
	var links []string
	for _, service := range []string{"SCRIBE", "SCRIBE_NODE", "SCRIBE_RAFT_0"} {
		for _, v := range []string{"PORT=tcp://10.0.0.1:8001", "SERVICE_HOST=10.0.0.1", "SERVICE_PORT=8001", "SERVICE_PORT_HTTP_API=8001",
			"PORT_8001_TCP=tcp://10.0.0.1:8001", "PORT_8001_TCP_PROTO=tcp", "PORT_8001_TCP_PORT=8001", "PORT_53_UDP_ADDR=10.0.0.1",
			"NAME=/web/scribe", "ENV_SCRIBE_NODE_ID=2"} {
			links = append(links, service+"_"+v)
		}
	}
	if c := mustLoad(t, nil, links, ""); !reflect.DeepEqual(c, Default()) {
		t.Errorf("got\n%v", c)
	}
	for _, name := range []string{"SCRIBE_DATADIR", "SCRIBE_NODE_IDD", "SCRIBE_HTTP_PORT", "SCRIBE_LEDGER_NAME"} {
		if _, err := Load(nil, append(links, name+"=8001"), fileOf("")); err == nil || !strings.Contains(err.Error(), name+":") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
