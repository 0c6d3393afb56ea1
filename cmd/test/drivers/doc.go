// Package drivers tests the agent and mooringctl binaries against real database servers.
// The tests have the build tag drivers, need root, and use the binaries in bin/ or in $MOORING_TEST_BIN.
//
// TestDrivers (make drivers-test) runs the clients in testdata, which use common drivers and ORMs, and compares what
// the agent reports with what they sent. A client takes the name of a scenario and may print a JSON object with its
// own measurements. Every literal and password that it sends contains "hush", which must appear in no output.
// Each scenario runs with and without TLS, and must give the same results.
//
// TestDriversOnTiDB and TestStatementFaultsOnTiDB (make tidb-test) compare counts with TiDB's own, and delay and fail
// one statement in the virtual machine.
//
// TestDiagnosisInVM (make diagnosis-test) throttles the disk of a loaded server. It checks the wait class of the added
// time and the first finding of mooringctl explain. The scenarios check the other wait classes.
//
// TestGateways (make gateways-test) runs PgBouncer, Pgpool-II, a sharded MongoDB and openGauss's connector.
package drivers
