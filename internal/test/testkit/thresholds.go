package testkit

import "reflect"

// SetThresholds stores a *threshold.Set in the field "thresholds" of a package's options. The field
// is unexported, so that it is not part of the API of a public package.
func SetThresholds[Options any](options *Options, set any) {
	field := reflect.ValueOf(options).Elem().FieldByName("thresholds")
	reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(set))
}
