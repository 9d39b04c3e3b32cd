package tracing

import (
	"cmp"
	"crypto/tls"
	"errors"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// Settings holds the validated OTEL_* variables.
type Settings struct {
	endpoint     *url.URL
	header       http.Header
	tls          *tls.Config
	isCompressed bool
	timeout      time.Duration // for all attempts to send one batch

	sampler  sdktrace.Sampler
	resource []attribute.KeyValue // a later attribute overrides an earlier one

	queueSize, batchSize int // in spans
	batchDelay           time.Duration
}

// maxQueueSize limits the memory of the queued spans, of which each takes about a kilobyte.
const maxQueueSize = 1 << 20

// ReadSettings reads the OTEL_* variables, and the certificates that they name. It returns nil if the
// variables turn tracing off, and a *config.Error if one is malformed. The SDK would replace such a
// value with its default, and so trace every request after a typo in the ratio.
func ReadSettings(environ []string) (*Settings, error) {
	v := &variables{environ: environ}
	if v.readChoice("OTEL_SDK_DISABLED", "false", "true") == "true" {
		return nil, nil
	}
	if v.readChoice("OTEL_TRACES_EXPORTER", "otlp", "none") == "none" {
		return nil, v.err
	}
	v.readChoice(v.exporterName("PROTOCOL"), "http/protobuf")

	s := &Settings{
		endpoint:     v.readEndpoint(),
		header:       v.readHeaders(),
		tls:          v.readTLS(),
		isCompressed: v.readChoice(v.exporterName("COMPRESSION"), "none", "gzip") == "gzip",
		timeout: min(v.readMillis(v.exporterName("TIMEOUT"), 10*time.Second),
			v.readMillis("OTEL_BSP_EXPORT_TIMEOUT", 30*time.Second)),
		sampler:    v.readSampler(),
		resource:   v.readResource(),
		queueSize:  v.readInt("OTEL_BSP_MAX_QUEUE_SIZE", "spans", 2048, 1, maxQueueSize),
		batchDelay: v.readMillis("OTEL_BSP_SCHEDULE_DELAY", 5*time.Second),
	}
	s.batchSize = v.readInt("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "spans", min(512, s.queueSize), 1, s.queueSize)

	// The SDK applies these limits itself.
	for _, prefix := range []string{"OTEL_", "OTEL_SPAN_"} {
		v.readInt(prefix+"ATTRIBUTE_COUNT_LIMIT", "attributes", 0, 0, math.MaxInt32)
		v.readInt(prefix+"ATTRIBUTE_VALUE_LENGTH_LIMIT", "characters", 0, 0, math.MaxInt32)
	}
	if v.err != nil {
		return nil, v.err
	}
	return s, nil
}

// readEndpoint returns the URL to which spans are posted.
func (v *variables) readEndpoint() *url.URL {
	name := v.exporterName("ENDPOINT")
	u, err := url.Parse(cmp.Or(v.get(name), "http://localhost:4318"))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		v.reject(name, "must be an http:// or https:// URL, such as http://collector:4318")
		return nil
	}
	if _, err := strconv.ParseUint(cmp.Or(u.Port(), "0"), 10, 16); err != nil {
		v.reject(name, "has a port above 65535; collectors usually listen on 4318")
		return nil
	}

	isForAllSignals := name == "OTEL_EXPORTER_OTLP_ENDPOINT"
	if isForAllSignals {
		return u.JoinPath("v1", "traces")
	}
	return u
}

// headerName matches a token of RFC 9110.
var headerName = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// readHeaders rejects the headers that net/http would reject in every export.
func (v *variables) readHeaders() http.Header {
	name := v.exporterName("HEADERS")
	header := make(http.Header)
	for i, p := range v.readPairs(name) {
		if !headerName.MatchString(p.name) {
			v.reject(name, "item %d has an invalid header name; write it as name=value, without a colon", i+1)
		}
		if strings.ContainsFunc(p.value, unicode.IsControl) {
			v.reject(name, "item %d has a control character, such as a newline, in its value; remove it", i+1)
		}
		header.Add(p.name, p.value)
	}
	return header
}

func (v *variables) readTLS() *tls.Config {
	names := map[certs.Part]string{
		certs.CA:   v.exporterName("CERTIFICATE"),
		certs.Cert: v.exporterName("CLIENT_CERTIFICATE"),
		certs.Key:  v.exporterName("CLIENT_KEY"),
	}
	files := certs.Files{CA: v.get(names[certs.CA]), Cert: v.get(names[certs.Cert]), Key: v.get(names[certs.Key])}
	if (files.Cert == "") != (files.Key == "") {
		v.reject(names[certs.Cert], "must be set together with %s", names[certs.Key])
		return nil
	}

	config, err := certs.ClientConfig(files)
	if problem, ok := errors.AsType[*certs.Error](err); ok {
		// The error's file name is left out, because the variable may hold the key itself.
		v.reject(names[problem.Part], "names a file that %s", problem.Problem)
	}
	return config
}

func (v *variables) readSampler() sdktrace.Sampler {
	name := v.readChoice("OTEL_TRACES_SAMPLER", "parentbased_always_on", "parentbased_always_off",
		"parentbased_traceidratio", "always_on", "always_off", "traceidratio")
	ratio, err := strconv.ParseFloat(cmp.Or(v.get("OTEL_TRACES_SAMPLER_ARG"), "1"), 64)
	isRatio := err == nil && ratio >= 0 && ratio <= 1 // false for NaN
	if !isRatio {
		v.reject("OTEL_TRACES_SAMPLER_ARG", "must be a ratio from 0 to 1, such as 0.01")
	}

	name, followsParent := strings.CutPrefix(name, "parentbased_")
	sampler := sdktrace.AlwaysSample()
	switch name {
	case "always_off":
		sampler = sdktrace.NeverSample()
	case "traceidratio":
		sampler = sdktrace.TraceIDRatioBased(ratio)
	}
	if followsParent {
		return sdktrace.ParentBased(sampler)
	}
	return sampler
}

func (v *variables) readResource() []attribute.KeyValue {
	var attrs []attribute.KeyValue
	for _, p := range v.readPairs("OTEL_RESOURCE_ATTRIBUTES") {
		attrs = append(attrs, attribute.String(p.name, p.value))
	}

	service := v.get("OTEL_SERVICE_NAME")
	if !utf8.ValidString(service) {
		v.reject("OTEL_SERVICE_NAME", "must be UTF-8 text")
	}
	if service != "" {
		attrs = append(attrs, attribute.String("service.name", service))
	}
	return attrs
}
