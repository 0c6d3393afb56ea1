// Package agentpb defines the gRPC protocol between an agent and its clients, and lists the protocol
// versions. The .pb.go files are generated from the .proto files and committed.
//
// Leaf packages do not import it. Package rpc converts the snapshot to these messages.
package agentpb

//go:generate protoc --plugin=protoc-gen-go=../../../bin/protoc-gen-go --plugin=protoc-gen-go-grpc=../../../bin/protoc-gen-go-grpc --go_out=. --go_opt=paths=source_relative --go-grpc_out=. --go-grpc_opt=paths=source_relative agent.proto indexes.proto inspection.proto login.proto plans.proto records.proto usage.proto

// Version is the protocol version. Increase it when a client and an agent of different releases could
// misunderstand each other. A new field that old peers may ignore needs no new version.
//
//	1  2026-11-21  Apply (placement, size, fault), Status, Watch, Capabilities
//	2  2026-11-21  Apply takes a policy, an epoch and raw; a fault has a lease and
//	               reports leftovers; Watch is rate-limited. An older agent
//	               would let a leased fault run on to its deadline and would not
//	               know which controller is the newest.
const Version = 2

// Partial is appended to a policy's digest if the agent skipped some declarations and applied the rest.
// StatusReply.unresolved gives the reason for each skipped declaration.
const Partial = "+partial"
