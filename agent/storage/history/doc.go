// Package history keeps the steps and incidents of each instance on the node's disk.
//
// The tick knows nothing of it. Archive.Run copies from the trendbook.Book and the findings, which remember enough to
// bridge a slow disk. Archive.Read combines the disk with them, and does without a disk that fails.
// For an instance that is new in memory, Run first copies the baseline and the active incidents back.
//
// # Format
//
// The state directory has history/v1, with one directory for each trendbook.Identity.Key:
//
//	identity.json
//	2027-01-14T04.seconds    an hour in ten-second steps; removed after an hour
//	2027-01-14T03.minutes    three hours in one-minute steps; merged into .steps after a day
//	2027-01-02T00.steps      a day in ten-minute steps
//	2027-01-02T00.incidents  the incidents that were active on a day, without statement texts
//	2027-01-02T00.texts      all statement texts of a day, its incidents with them, and its execution plans
//	2027-01-14T00.baseline   the trend.Baseline of an open incident, or of a former primary
//	2027-01-02T00.profile    the trendbook.Day; a release that does not know a kind of file still counts and expires it
//
// The dated files are bbolt databases, which are open only during a transaction. There are many small ones because
// bbolt neither shrinks a file nor erases deleted data: removing a file does both, and corruption costs only one.
//
// The directory records-v1 beside it belongs to package recordstore, and has a size limit of its own.
//
// Fields may be added to the stored types. Any other change needs a new version directory.
package history
