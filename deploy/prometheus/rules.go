package prometheus

import _ "embed"

// AlertRules is the content of alerts.yml.
//
//go:embed alerts.yml
var AlertRules string
