package tracing

import (
	"bytes"
	"compress/gzip"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// The generated types of OTLP's request and response are in a package that links gRPC.

// encodeRequest returns an ExportTraceServiceRequest, which has the same fields as TracesData.
func encodeRequest(batch []*tracepb.ResourceSpans, isCompressed bool) ([]byte, error) {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: batch})
	if err != nil || !isCompressed {
		return body, err
	}

	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if _, err := w.Write(body); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return compressed.Bytes(), nil
}

func countSpans(batch []*tracepb.ResourceSpans) (n int) {
	for _, resource := range batch {
		for _, scope := range resource.ScopeSpans {
			n += len(scope.Spans)
		}
	}
	return n
}

// parseRejectedSpans returns partial_success.rejected_spans of an ExportTraceServiceResponse, or 0 if
// the response lacks that field or is malformed.
func parseRejectedSpans(response []byte) uint64 {
	const partialSuccess, rejectedSpans = 1, 1
	partial, _ := protowire.ConsumeBytes(findField(response, partialSuccess, protowire.BytesType))
	rejected, _ := protowire.ConsumeVarint(findField(partial, rejectedSpans, protowire.VarintType))
	return rejected
}

// findField returns the encoded value of a message's field, or nil.
func findField(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for {
		foundNumber, foundKind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if foundNumber == number && foundKind == kind {
			_, _, tagSize := protowire.ConsumeTag(message)
			return message[tagSize:size]
		}
		message = message[size:]
	}
}
