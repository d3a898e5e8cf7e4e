package main

const watchdog = "cmd/redlock/internal/watchdog"

// watchdogMutants let a process of redlock run outlive its lease.
var watchdogMutants = []mutant{
	{"the watchdog kills after the end of the lease", watchdog + ".TestNoProcessOutlivesTheLease", watchdog + "/schedule.go", []string{
		"s.validUntil - s.lease/10",
		"s.validUntil + s.lease/10"}},
	{"the watchdog trusts an empty listing", watchdog + ".TestChildThatKeepsForkingDoesNotOutliveTheRun", watchdog + "/guard.go", []string{
		"return hasChildren",
		"return false"}},
	{"a late renewal prevents SIGKILL", watchdog + ".TestRandomEventsKeepTheThreeRules", watchdog + "/schedule.go", []string{
		"		s.beginGrace(now)\n",
		""}},
	{"a worker gets SIGKILL without SIGTERM", watchdog + ".TestRandomEventsKeepTheThreeRules", watchdog + "/schedule.go", []string{
		"s.grace - s.grace/6",
		"s.grace + s.grace/6"}},
	{"the watchdog adopts no orphans", watchdog + ".TestNoProcessOutlivesTheLease", watchdog + "/guard.go", []string{
		"	err := adoptOrphans()\n",
		"	var err error\n"}},
	{"the orphans of a killed watchdog are spared", watchdog + ".TestKillEndsTheProcessesOfTheCommandAndNoOthers", watchdog + "/processes.go", []string{
		" && p.started < than",
		""}},
}
