package shards

import (
	"fmt"
	"hash/fnv"
)

// For returns the shard that key belongs to, from 0 to shards-1. Keys are spread evenly, and the result never changes,
// in any version of this package: it is the 64-bit FNV-1a hash of the key, spread by Lamping and Veach's jump consistent
// hash (https://arxiv.org/abs/1406.2294). Adding a shard moves only one key in shards+1.
//
// It panics if shards is less than 1.
func For(key string, shards int) int {
	if shards < 1 {
		panic(fmt.Sprintf("shards: For: shards is %d: it must be at least 1", shards))
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(key)) // A hash never fails to write.
	return jump(h.Sum64(), shards)
}

// jump is Lamping and Veach's jump consistent hash.
func jump(key uint64, buckets int) int {
	bucket, next := int64(-1), int64(0)
	for next < int64(buckets) {
		bucket = next
		key = key*2862933555777941757 + 1
		next = int64(float64(bucket+1) * (float64(1<<31) / float64(key>>33+1)))
	}
	return int(bucket)
}
