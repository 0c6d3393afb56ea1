// The canary's login. Replace the password, and run this with mongosh on the primary.
db.getSiblingDB("admin").createUser({
  user: "mooring_canary",
  pwd: "choose one",
  roles: [{ role: "readWrite", db: "mooring_canary" }],
});
