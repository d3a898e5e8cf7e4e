//go:build long && !race

package cronjob

// With the race detector, so many days would take a minute.
func init() { *lawSeeds = 24 }
