//go:build model

package twostores

// The durations, in ticks.
const (
	leaseDuration = 2 // L, which is also the TTL in Redis and its lock delay
	maxOutage     = 4 // G
)

// kind is the rule that a Pod follows.
type kind uint8

const (
	present kind = iota // decides with package orlease
	stock               // client-go's own Lease
	old                 // OrLease at 74d4490
)

// setup says who takes part in a search, and what may go wrong. Requests and answers may always be lost, and Pods may always pause.
type setup struct {
	kinds []kind // of the Pods A, B and C

	maxLate      int   // requests at a time: 1 allows a late answer or a late write, and 2 allows both
	maxLosses    uint8 // of the data in Redis
	twoPrimaries bool
	otherCluster otherCluster
	deletion     deletion

	fault fault
}

// otherCluster is what a second cluster does with the same key in Redis.
type otherCluster uint8

const (
	isAbsent     otherCluster = iota
	keepsKey                  // until Redis forgets it
	comesAndGoes              // it also releases the key
)

// deletion says when somebody may delete the Lease, once.
type deletion uint8

const (
	never     deletion = iota
	whenSeen           // every follower has seen its last version
	atAnyTime          // which can give two leaders, so such a search checks only the other guarantees
)

// fault is an error in the rules that a search must find. TestSearchFindsFaultsOfTheRules describes each.
type fault uint8

const (
	_ fault = iota // none

	takesEarly
	noFloor
	validFromAnswer

	noBound
	statesShortDuration
	markCountsFromSend
	renewsOnAnyServer
	newCopyKeepsMark

	dropsMarkAfterWrite
	releasesBeforeStop

	provesOnAnyServer
	proofSurvivesWrite
	otherTermProvesAtOnce
	followerReleases
	noLockDelay
	copyEndsLockDelay
	copiesShareToken

	takesBackReleased

	ignoresNeedsRedis
	provesBeforeExpiry
	missingIsFree
)
