package tracing

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// setVariables sets the variables of a list such as "A=1|B=2", whose names lack the prefix OTEL_, and
// clears the other OTEL_* variables. It returns the name of the last one.
func setVariables(t *testing.T, list string) (last string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	for variable := range strings.SplitSeq(list, "|") {
		name, value, _ := strings.Cut("OTEL_"+variable, "=")
		t.Setenv(name, value)
		last = name
	}
	return last
}

func TestMalformedVariableIsNamedButNotQuoted(t *testing.T) {
	// The last variable of each list is the malformed one.
	for _, list := range []string{
		"SDK_DISABLED=hunter2",
		"TRACES_EXPORTER=hunter2",
		"EXPORTER_OTLP_PROTOCOL=grpc",
		"EXPORTER_OTLP_PROTOCOL=http/protobuf|EXPORTER_OTLP_TRACES_PROTOCOL=grpc",
		"EXPORTER_OTLP_ENDPOINT=hunter2:4318",
		"EXPORTER_OTLP_ENDPOINT=http://",
		"EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:65536",
		"EXPORTER_OTLP_TRACES_ENDPOINT=http://ann:hunter2@127.0.0.1/%zz",
		"EXPORTER_OTLP_ENDPOINT=http://ann:hunter2@127.0.0.1",
		"EXPORTER_OTLP_ENDPOINT=http://127.0.0.1/?token=hunter2",
		"EXPORTER_OTLP_HEADERS=Authorization: Bearer hunter2",
		"EXPORTER_OTLP_HEADERS=Authorization: Basic hunter2==",
		"EXPORTER_OTLP_HEADERS=a=1,=hunter2",
		"EXPORTER_OTLP_HEADERS=a=hunter2%",
		"EXPORTER_OTLP_TRACES_HEADERS=a=hunter2%0Ab",
		"EXPORTER_OTLP_COMPRESSION=hunter2",
		"EXPORTER_OTLP_TIMEOUT=10s",
		"EXPORTER_OTLP_TIMEOUT=0",
		"EXPORTER_OTLP_TIMEOUT=3600001",
		"EXPORTER_OTLP_CERTIFICATE=/missing/hunter2",
		"EXPORTER_OTLP_CERTIFICATE=doc.go",
		"EXPORTER_OTLP_CLIENT_CERTIFICATE=hunter2",
		"TRACES_SAMPLER=hunter2",
		"TRACES_SAMPLER_ARG=1%",
		"TRACES_SAMPLER_ARG=1.01",
		"TRACES_SAMPLER_ARG=-0.01",
		"TRACES_SAMPLER_ARG=NaN",
		"RESOURCE_ATTRIBUTES=a=1,hunter2",
		"RESOURCE_ATTRIBUTES=a=%ff",
		"SERVICE_NAME=\xff",
		"BSP_SCHEDULE_DELAY=-1",
		"BSP_EXPORT_TIMEOUT=hunter2",
		"BSP_MAX_QUEUE_SIZE=0",
		"BSP_MAX_QUEUE_SIZE=1048577",
		"BSP_MAX_EXPORT_BATCH_SIZE=0",
		"ATTRIBUTE_COUNT_LIMIT=hunter2",
		"SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT=-2",
	} {
		name := setVariables(t, list)
		s, err := ReadSettings()
		problem, ok := errors.AsType[*config.Error](err)
		if s != nil || !ok || problem.Key != name || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v", list, err)
		}
	}
}

func TestValidVariables(t *testing.T) {
	for list, holds := range map[string]func(*Settings) bool{
		"SDK_DISABLED=TRUE|EXPORTER_OTLP_PROTOCOL=grpc":    func(s *Settings) bool { return s == nil },
		"TRACES_EXPORTER=none|EXPORTER_OTLP_PROTOCOL=grpc": func(s *Settings) bool { return s == nil },

		"EXPORTER_OTLP_PROTOCOL=grpc|EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf": func(s *Settings) bool { return s != nil },
		"TRACES_SAMPLER_ARG=0|RESOURCE_ATTRIBUTES=a=|ATTRIBUTE_COUNT_LIMIT=0":     func(s *Settings) bool { return s != nil },

		"EXPORTER_OTLP_PROTOCOL=http/json": func(s *Settings) bool { return s != nil },

		"EXPORTER_OTLP_ENDPOINT=":                                            hasCollector("http://localhost:4318"),
		"EXPORTER_OTLP_ENDPOINT=https://[::1]:65535/a/":                      hasCollector("https://[::1]:65535"),
		"EXPORTER_OTLP_ENDPOINT=?|EXPORTER_OTLP_TRACES_ENDPOINT=http://c/in": hasCollector("http://c"),

		"EXPORTER_OTLP_TIMEOUT=2000":                                   func(s *Settings) bool { return s.timeout == 2*time.Second },
		"BSP_MAX_QUEUE_SIZE=10|BSP_MAX_EXPORT_BATCH_SIZE=11":           func(s *Settings) bool { return s.batchSize == 10 },
		"BSP_MAX_QUEUE_SIZE=1048576|BSP_MAX_EXPORT_BATCH_SIZE=1048576": func(s *Settings) bool { return s.batchSize == 1<<20 },
	} {
		setVariables(t, list)
		s, err := ReadSettings()
		testkit.NoError(t, err)
		if !holds(s) {
			t.Errorf("%q: got %+v", list, s)
		}
	}
}

func hasCollector(want string) func(*Settings) bool {
	return func(s *Settings) bool { return s.collector == want }
}
