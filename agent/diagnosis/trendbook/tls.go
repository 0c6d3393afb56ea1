package trendbook

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// ApplicationsUseTLS reports whether the applications in these steps use TLS, so that a statement fault
// would not affect them. It ignores plaintext over Unix sockets and loopback, such as health checks. A
// minority of remote plaintext clients, such as an exporter, does not change the result.
func ApplicationsUseTLS(steps []trend.Summary) bool {
	all := trend.Merge(steps, 0)
	if all.Unread.Encrypted == 0 && all.Encrypted == 0 {
		return false
	}
	return all.Encrypted >= all.RemotePlain || (state.Unread{Encrypted: all.Unread.Encrypted}).HidesErrors(all.Total.Calls)
}
