package advice

// Advice about the server's log and audit rules.
var (
	ReadServerLog   = action("read-server-log", "read the server's log from that time for the details")
	KeepDamagedCopy = action("keep-damaged-copy", "read the server's log for the damaged object, and keep the backups "+
		"from before it; copy the volume before any repair")
	CheckFailingDisk = action("check-failing-disk", "check the volume and the node's kernel log, and whether another copy can take over")
	ReviewRuleMatch  = action("review-rule-match", "check that the access was authorized; the records of the rule list each statement")
)
