package s3test

import (
	"context"
	"encoding/json"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

// A Statement is an element of an IAM policy.
type Statement = map[string]any

// EnforcesPolicies reports whether the server supports Restrict and has KMSKey.
func (s *Server) EnforcesPolicies() bool { return s.kind == MinIO || s.kind == Ceph }

// Restrict returns credentials that have only the permissions of the statements for each bucket.
func (s *Server) Restrict(ctx context.Context, buckets map[string][]Statement) (aws.Credentials, error) {
	var all []Statement
	for bucket, statements := range buckets {
		all = append(all, statements...)
		if s.kind != Ceph {
			continue
		}
		for _, statement := range statements {
			statement["Principal"] = map[string]string{"AWS": "arn:aws:iam:::user/" + cephGuest}
		}
		if _, err := s.Client().PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: encodePolicy(statements)}); err != nil {
			return aws.Credentials{}, err
		}
	}
	if s.kind == Ceph {
		return aws.Credentials{AccessKeyID: cephGuest, SecretAccessKey: cephGuest}, nil
	}
	out, err := sts.New(sts.Options{Region: s.Region, BaseEndpoint: &s.Endpoint, Credentials: s.Client().Options().Credentials}).
		AssumeRole(ctx, &sts.AssumeRoleInput{RoleArn: aws.String("unused"), RoleSessionName: aws.String("test"), Policy: encodePolicy(all)})
	if err != nil {
		return aws.Credentials{}, err
	}
	c := out.Credentials
	return aws.Credentials{AccessKeyID: *c.AccessKeyId, SecretAccessKey: *c.SecretAccessKey, SessionToken: *c.SessionToken}, nil
}

func encodePolicy(statements []Statement) *string {
	policy, _ := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": statements}) // the server rejects an empty one
	return aws.String(string(policy))
}
