package httpapi_test

import "testing"

func TestSignUpSetsRetentionOnce(t *testing.T) {
	const create = "POST /v1/admin/tenants "
	r := startRetention(t)
	r.runOn("2031-02-01")
	signup := r.admin.as("signup", "provisioner", "")
	for _, months := range []string{"-1", "1201", "1.5"} {
		signup.want(400, create+`{"name":"acme","months":`+months+`}`)
	}
	for range 2 {
		signup.want(201, create+`{"name":"acme","months":13,"if_absent":true,"creation_id":"a"}`).
			has(`"months":13`, `"since":"2031-02-01`).lacks("existed")
	}
	for _, fields := range []string{``, `,"months":0`, `,"months":13`, `,"months":1,"creation_id":"a"`} {
		signup.want(201, create+`{"name":"acme","exist_ok":true`+fields+`}`).has(`"months":13`)
	}
	signup.want(409, create+`{"name":"acme","months":1,"exist_ok":true}`).has("tenant_conflict")
	signup.want(409, create+`{"name":"acme","months":84,"exist_ok":true}`).has("tenant_conflict")
	signup.want(403, `POST /v1/admin/tenants/acme/retention {"months":84}`)
	signup.want(201, create+`{"name":"forever"}`).lacks("retention")
	signup.want(409, create+`{"name":"forever","months":1,"exist_ok":true}`).has("tenant_conflict")

	r.admin.want(200, "POST /v1/admin/tenants/acme/hold")
	portal := signup.as("portal", "reader", `,"tenant":"acme"`)
	portal.want(200, "GET /v1/admin/tenants/acme").has(`"months":13`).lacks("hold", "signup", "portal")
	for _, path := range []string{"", "/shop", "/nobody"} {
		portal.want(403, "GET /v1/admin/tenants"+path)
	}
}
