package advice

// Actions for connections that fail.
var (
	CheckCertificate = action("check-certificate", "check whether a certificate was replaced or has expired, and that each "+
		"side trusts the other's CA and TLS version; $sessions lists the clients")
	CheckDropped = action("check-dropped", "find the reason in the server's log: usually its limit on connections, threads "+
		"or open files")
	RetireConnections = action("retire-connections", "make the clients' pools close idle connections before the server does, "+
		"or raise its idle timeout")
	FindSessionKiller = action("find-session-killer", "find out from the server's log which timeout, administrator or tool "+
		"ends the sessions; $sessions lists the clients")
	ReadClientErrors = action("read-client-errors", "read the clients' errors, which the server does not see: usually a "+
		"certificate's name, a TLS setting or a missing password; $sessions lists the clients")
	CheckOutputBuffer = action("check-output-buffer", "look for \"output buffer limits\" in the server's log; then make "+
		"that client read faster, send it less, or raise client-output-buffer-limit")
	ReportUnaccounted = action("report-unaccounted", "statements are missing from all figures: look for a client with "+
		"another protocol on the server's port, and otherwise report the server and driver to Mooring's maintainers")
)
