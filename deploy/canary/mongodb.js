// The canary's login. Replace the password, and run this with mongosh on the primary.
// The role lets the canary read the default write concern.
db.getSiblingDB("admin").createRole({
  role: "mooring_canary",
  privileges: [{ resource: { cluster: true }, actions: ["getDefaultRWConcern"] }],
  roles: [],
});
function ownPassword(password) {
  if (password === ["choose", "one"].join(" ")) throw new Error("set your own password in this script");
  return password;
}
db.getSiblingDB("admin").createUser({
  user: "mooring_canary",
  pwd: ownPassword("choose one"),
  roles: [{ role: "readWrite", db: "mooring_canary" }, "mooring_canary"],
});
