package agentpb

// WritesCpuset follows the name of the conflicting program in a placement error, after the agent has
// stopped enforcing the cpuset. Do not change it: controllers of other releases match this text.
const WritesCpuset = " writes its cpuset "
