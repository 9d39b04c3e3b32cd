// Package awskms decrypts master keys with AWS KMS. It is separate from package masterkey, so that
// only the programs link the AWS SDK, and package embedded does not.
package awskms
