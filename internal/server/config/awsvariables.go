package config

import (
	"fmt"
	"strings"
)

// awsPrefix starts the names of the AWS SDK's variables.
const awsPrefix = "AWS_"

// applyAWSVariables takes a store's region and endpoint from the AWS SDK's variables, if the settings
// have neither. The two belong together: a variable that is meant for another store must not move a
// bucket whose location the settings describe. checkS3 validates the endpoint if the store is used.
func (l *loader) applyAWSVariables(section string, s *S3, environ []string) {
	regionKey, endpointKey := section+".s3.region", section+".s3.endpoint"
	if s.Endpoint != "" {
		return
	}

	endpointName, endpoint := findVariable(environ, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
	_, ignoresEndpoints := findVariable(environ, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS")
	hasEndpoint := endpoint != "" && !strings.EqualFold(ignoresEndpoints, "true")

	if _, hasOwnRegion := l.source[regionKey]; hasOwnRegion {
		if hasEndpoint {
			s.IgnoredEndpoint = fmt.Sprintf("%s is ignored because %s is set, so requests for the bucket go to AWS; "+
				"to use another endpoint, set %s (%s)", endpointName, regionKey, endpointKey, l.byKey[endpointKey].envName())
		}
		return
	}

	if hasEndpoint {
		s.Endpoint, s.IsEndpointFromAWS = endpoint, true
		if !isValidURL(endpoint) {
			s.Endpoint = redacted // it may contain a password, and settings are logged
		}
		l.source[endpointKey] = origin{"environment", endpointName}
	}
	if regionName, region := findVariable(environ, "AWS_REGION", "AWS_DEFAULT_REGION"); region != "" {
		s.Region = region
		l.source[regionKey] = origin{"environment", regionName}
	}
}

// findVariable returns the first of the named variables that is not empty, or two empty strings.
func findVariable(environ []string, names ...string) (name, value string) {
	for _, name := range names {
		for _, item := range environ {
			if text, isNamed := strings.CutPrefix(item, name+"="); isNamed {
				value = text // as for our own variables, the last one counts
			}
		}
		if value != "" {
			return name, value
		}
	}
	return "", ""
}

// EndpointWarning reports an AWS variable that the store ignores, or returns "".
func (t Tier) EndpointWarning() string {
	if t.Backend != "s3" {
		return ""
	}
	return t.S3.IgnoredEndpoint
}
