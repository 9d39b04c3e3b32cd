package node

// Members of release 835182a send describeQuery. They reject tenants and adds unless every other
// member responds with description.
const (
	describeQuery = "describe"
	description   = `{"tenants":true,"adds":true}`
)
