// Creates the account for active probes. Replace the password, and run this with mongosh on the primary.
// Without the role clusterMonitor, the probe can identify the primary, but cannot measure replication lag.
function ownPassword(password) {
  if (password === ["choose", "one"].join(" ")) throw new Error("set your own password in this script");
  return password;
}
db.getSiblingDB("admin").createUser({
  user: "mooring",
  pwd: ownPassword("choose one"),
  roles: ["clusterMonitor"],
});

// Required only for a resize with "cache: Follow", which sets the size of the WiredTiger cache:
// db.getSiblingDB("admin").grantRolesToUser("mooring", ["hostManager"]);
