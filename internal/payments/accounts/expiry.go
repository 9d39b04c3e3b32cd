package accounts

// RuleExpiryPaused is the node's rule that no hold expires while captures may be missing.
const RuleExpiryPaused Rule = "expiry_paused"
