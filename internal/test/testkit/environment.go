package testkit

import "os"

// NoMetadataService is the variable that keeps an S3 client from asking the instance metadata
// service for credentials. Every process that a test starts must have it.
const NoMetadataService = noMetadataName + "=true"

const noMetadataName = "AWS_EC2_METADATA_DISABLED"

// DisableMetadataService sets NoMetadataService for this process and those that inherit its
// environment.
func DisableMetadataService() { _ = os.Setenv(noMetadataName, "true") } // the name is valid
