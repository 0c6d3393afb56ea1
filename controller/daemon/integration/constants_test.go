package integration

import "time"

// The timings, limits and names that the scenario tests expect of each component.
const (
	// disruption
	reasonClusterBusy = "ClusterBusy"
	reasonInLine      = "InLine"
	reasonOneNode     = "OneNode"

	// experiment
	faultFinalizer = "mooring.dev/fault"
	lateAfter      = 5 * time.Second
	reasonOver     = "Over"
	renewEvery     = 5 * time.Second
	silentFor      = 10 * time.Minute
	startWindow    = 10 * time.Second

	// inventory
	answerCounts = 30 * time.Second

	// killswitch
	haltAgain = 5 * time.Second

	// nodepool
	lookAgainAtPool = 30 * time.Second

	// policy
	firstFor          = 2 * time.Minute
	listening         = 10 * time.Second
	lookAgainAtPolicy = 10 * time.Second
	lookTwice         = 10 * time.Second
	placeLater        = 5 * time.Second
	provenAfter       = time.Minute
	reasonNotInForce  = "NotInForce"
	reasonNotToldYet  = "NotToldYet"
	sendAgain         = 30 * time.Second
	statusBurst       = 10
	statusPause       = 5 * time.Second

	// reporting
	filesRest   = time.Minute
	folderLabel = "mooring.dev/folder"
	reportRetry = 10 * time.Minute
	reportUntil = time.Hour

	// resize
	defaultTimeout     = 2 * time.Minute
	agentLag           = 5 * time.Second
	figuresEvery       = 5 * time.Second
	lookAnewEvery      = time.Minute
	methodAgent        = "agent"
	methodKubelet      = "kubelet"
	ownerObservation   = time.Minute
	reasonAboveNUMA    = "AboveNUMANode"
	reasonAboveNode    = "AboveNode"
	reasonAboveRed     = "AboveRedLine"
	reasonApproval     = "WaitsForApproval"
	reasonRunning      = "Running"
	reasonTemplateSize = "TemplateSize"
	reasonWaits        = "Waiting"
	reserveAgain       = 10 * time.Second
	reserveFor         = 10 * time.Minute
	waitAgain          = 2 * time.Second

	// schedule
	reasonBadSchedule = "InvalidSchedule"
	reasonBlackout    = "Blackout"
	reasonNotCreated  = "NotCreated"
	reasonOutside     = "OutsideWindow"
	reasonStillRuns   = "StillRunning"
	reasonWaiting     = "Waiting"

	// topology
	topologyAge     = 10 * time.Minute
	topologyEvery   = 5 * time.Second
	topologySilence = 10 * time.Minute
	topologyWait    = time.Minute
	topologyWrites  = 25

	// webhook
	certificateFor = 90 * 24 * time.Hour
	webhookName    = "mooring-webhook"

	// wiring
	maxBackoff = 30 * time.Second

	// workflow
	atOnce       = time.Millisecond
	settledAgain = 2 * time.Second
	verdictAgain = time.Minute
)
