package sim

import "testing"

func TestMain(m *testing.M) {
	LimitMemory()
	m.Run()
}
