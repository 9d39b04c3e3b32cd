package tracing

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// environOf returns the variables of a list such as "A=1|B=2", whose names lack the prefix OTEL_.
func environOf(list string) (environ []string) {
	for variable := range strings.SplitSeq(list, "|") {
		environ = append(environ, "OTEL_"+variable)
	}
	return environ
}

func TestMalformedVariableIsNamedButNotQuoted(t *testing.T) {
	// The last variable of each list is the malformed one.
	for _, list := range []string{
		"SDK_DISABLED=hunter2",
		"TRACES_EXPORTER=hunter2",
		"EXPORTER_OTLP_PROTOCOL=grpc",
		"EXPORTER_OTLP_PROTOCOL=http/protobuf|EXPORTER_OTLP_TRACES_PROTOCOL=http/json",
		"EXPORTER_OTLP_ENDPOINT=hunter2:4318",
		"EXPORTER_OTLP_ENDPOINT=http://",
		"EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:65536",
		"EXPORTER_OTLP_TRACES_ENDPOINT=http://ann:hunter2@127.0.0.1/%zz",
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
		"BSP_MAX_QUEUE_SIZE=10|BSP_MAX_EXPORT_BATCH_SIZE=11",
		"ATTRIBUTE_COUNT_LIMIT=hunter2",
		"SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT=-2",
	} {
		environ := environOf(list)
		name, _, _ := strings.Cut(environ[len(environ)-1], "=")
		s, err := ReadSettings(environ)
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

		"EXPORTER_OTLP_ENDPOINT=":                                            hasEndpoint("http://localhost:4318/v1/traces"),
		"EXPORTER_OTLP_ENDPOINT=https://[::1]:65535/a/":                      hasEndpoint("https://[::1]:65535/a/v1/traces"),
		"EXPORTER_OTLP_ENDPOINT=?|EXPORTER_OTLP_TRACES_ENDPOINT=http://c/in": hasEndpoint("http://c/in"),

		"EXPORTER_OTLP_TIMEOUT=3600000|BSP_EXPORT_TIMEOUT=1":           func(s *Settings) bool { return s.timeout == time.Millisecond },
		"EXPORTER_OTLP_TIMEOUT=2000":                                   func(s *Settings) bool { return s.timeout == 2*time.Second },
		"BSP_MAX_QUEUE_SIZE=10":                                        func(s *Settings) bool { return s.batchSize == 10 },
		"BSP_MAX_QUEUE_SIZE=1048576|BSP_MAX_EXPORT_BATCH_SIZE=1048576": func(s *Settings) bool { return s.batchSize == 1<<20 },
	} {
		s, err := ReadSettings(environOf(list))
		testkit.NoError(t, err)
		if !holds(s) {
			t.Errorf("%q: got %+v", list, s)
		}
	}
}

func hasEndpoint(want string) func(*Settings) bool {
	return func(s *Settings) bool { return s.endpoint.String() == want }
}
