package explain

import "github.com/mooring-dev/mooring/agent/diagnosis/symptom"

// Kinds of findings about one instance.
const (
	KindAbandoned   = symptom.KindAbandoned
	KindBackground  = symptom.KindBackground
	KindBacklog     = symptom.KindBacklog
	KindCalls       = symptom.KindCalls
	KindClient      = symptom.KindClient
	KindCommit      = symptom.KindCommit
	KindConnections = symptom.KindConnections
	KindCoverage    = symptom.KindCoverage
	KindDeadlock    = symptom.KindDeadlock
	KindDrop        = symptom.KindDrop
	KindErrorLog    = symptom.KindErrorLog
	KindErrors      = symptom.KindErrors
	KindHeavy       = symptom.KindHeavy
	KindIO          = symptom.KindIO
	KindIdle        = symptom.KindIdle
	KindLock        = symptom.KindLock
	KindLogin       = symptom.KindLogin
	KindLoginStorm  = symptom.KindLoginStorm
	KindLoop        = symptom.KindLoop
	KindMemory      = symptom.KindMemory
	KindNetwork     = symptom.KindNetwork
	KindNewDigest   = symptom.KindNewDigest
	KindOOM         = symptom.KindOOM
	KindPool        = symptom.KindPool
	KindPrivilege   = symptom.KindPrivilege
	KindQueue       = symptom.KindQueue
	KindRefused     = symptom.KindRefused
	KindRemote      = symptom.KindRemote
	KindReplication = symptom.KindReplication
	KindRestart     = symptom.KindRestart
	KindRunning     = symptom.KindRunning
	KindSensitive   = symptom.KindSensitive
	KindServerWait  = symptom.KindServerWait
	KindSilent      = symptom.KindSilent
	KindSlowDigest  = symptom.KindSlowDigest
	KindStanding    = symptom.KindStanding
	KindThrottled   = symptom.KindThrottled
	KindTransaction = symptom.KindTransaction
)

// Kinds of findings that compare gateways and shards.
const (
	KindShard   = "slow-shard"
	KindGateway = "gateway-slow"
	KindFanOut  = "fan-out"
)
