package tracing

import (
	"cmp"
	"crypto/tls"
	"errors"
	"math"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// Settings holds the OTEL_* variables that the SDK cannot apply for us: those of our own HTTP client,
// of the sampler that runs before a request, and of the backlog.
type Settings struct {
	collector string // the part of the endpoint that can be logged
	tls       *tls.Config
	timeout   time.Duration // for all attempts to send one batch
	sampler   sdktrace.Sampler

	queueSize, batchSize int // in spans
}

const (
	defaultCollector = "http://localhost:4318"
	// maxQueueSize limits the memory of the queued spans, of which each takes about a kilobyte.
	maxQueueSize = 1 << 20
)

// ReadSettings reads the OTEL_* variables, and the certificates that they name. It returns nil if the
// variables turn tracing off, and a *config.Error if one is malformed. The SDK would replace such a
// value with its default, and so trace every request after a typo in the ratio.
func ReadSettings() (*Settings, error) {
	v := new(variables)
	if v.readChoice("OTEL_SDK_DISABLED", "false", "true") == "true" {
		return nil, nil
	}
	if v.readChoice("OTEL_TRACES_EXPORTER", "otlp", "none") == "none" {
		return nil, v.err
	}

	v.checkSDKVariables()
	s := &Settings{
		collector: v.readCollector(),
		tls:       v.readTLS(),
		timeout:   v.readMillis(exporterName("TIMEOUT"), 10*time.Second),
		sampler:   v.readSampler(),
		queueSize: v.readInt("OTEL_BSP_MAX_QUEUE_SIZE", "spans", 2048, 1, maxQueueSize),
	}
	s.batchSize = min(s.queueSize, v.readInt("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "spans", 512, 1, maxQueueSize))
	if v.err != nil {
		return nil, v.err
	}
	return s, nil
}

// The items of the two lists. A header's name is a token of RFC 9110, and its value has no control character.
var (
	headerItem    = regexp.MustCompile("(?i)^[-!#$%&'*+.^_`|~0-9a-z]+ *=([^%[:cntrl:]]|%[2-9a-f][0-9a-f])*$")
	attributeItem = regexp.MustCompile(`^[^=]+=([^%]|%[[:xdigit:]]{2})*$`)
)

// checkSDKVariables rejects those values of the variables that the SDK reads which it would ignore.
func (v *variables) checkSDKVariables() {
	v.readChoice(exporterName("PROTOCOL"), "http/protobuf", "http/json")
	v.readChoice(exporterName("COMPRESSION"), "none", "gzip")
	v.checkList(exporterName("HEADERS"), headerItem)
	v.checkList("OTEL_RESOURCE_ATTRIBUTES", attributeItem)
	if !utf8.ValidString(getenv("OTEL_SERVICE_NAME")) {
		v.reject("OTEL_SERVICE_NAME", "must be UTF-8 text")
	}
	v.readMillis("OTEL_BSP_SCHEDULE_DELAY", 0)
	v.readMillis("OTEL_BSP_EXPORT_TIMEOUT", 0)
	for _, prefix := range []string{"OTEL_", "OTEL_SPAN_"} {
		v.readInt(prefix+"ATTRIBUTE_COUNT_LIMIT", "attributes", 0, 0, math.MaxInt32)
		v.readInt(prefix+"ATTRIBUTE_VALUE_LENGTH_LIMIT", "characters", 0, 0, math.MaxInt32)
	}
}

// readCollector returns the scheme and host of the endpoint.
func (v *variables) readCollector() string {
	name := exporterName("ENDPOINT")
	u, err := url.Parse(cmp.Or(getenv(name), defaultCollector))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		v.reject(name, "must be an http:// or https:// URL, such as http://collector:4318")
		return ""
	}
	if _, err := strconv.ParseUint(cmp.Or(u.Port(), "0"), 10, 16); err != nil {
		v.reject(name, "has a port above 65535; collectors usually listen on 4318")
	}
	if u.User != nil || u.RawQuery != "" {
		v.reject(name, "has a user or a query, which the exporter would not send; put credentials in OTEL_EXPORTER_OTLP_HEADERS")
	}
	return u.Scheme + "://" + u.Host
}

func (v *variables) readTLS() *tls.Config {
	names := map[certs.Part]string{
		certs.CA:   exporterName("CERTIFICATE"),
		certs.Cert: exporterName("CLIENT_CERTIFICATE"),
		certs.Key:  exporterName("CLIENT_KEY"),
	}
	files := certs.Files{CA: getenv(names[certs.CA]), Cert: getenv(names[certs.Cert]), Key: getenv(names[certs.Key])}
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
	ratio, err := strconv.ParseFloat(cmp.Or(getenv("OTEL_TRACES_SAMPLER_ARG"), "1"), 64)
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
