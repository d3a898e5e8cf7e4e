package electiontest_test

import "testing"

// This is not in example_test.go, because the documentation shows a whole file only if it has no tests.
func TestExamplePasses(t *testing.T) { testImporterStopsWithoutRedis(t) }
