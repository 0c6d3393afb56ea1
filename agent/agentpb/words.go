package agentpb

// WritesCpuset is in the placement error of an instance whose agent has given way to another writer,
// after the name of that. The controller, which may be of another release, knows it by these words.
const WritesCpuset = " writes its cpuset "
