// Package reboot is the fault back end that restarts the node or powers it off temporarily.
//
// The machine goes down with reboot(2): no process is notified and no file system is unmounted.
// File systems are synced first, because container runtimes and other programs often do not flush
// their writes, and a node with half-written images might not recover. A restart with NoSync skips
// that, and so loses the unflushed writes of everything on the node.
//
// After a power-off, the wake alarm of the real-time clock (RTC) powers the node on. The alarm is set
// and verified first. A running system cannot detect whether the firmware honors it, so the
// administrator must test the node before allowing this fault (rtcwake -m off -s 120).
//
// The node goes down two seconds after the request, so that the caller receives a response and can still
// cancel.
package reboot
