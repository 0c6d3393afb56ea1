// Package servercache resizes a database server's internal cache online. It supports the InnoDB buffer
// pool, the WiredTiger cache, the TiKV block cache, maxmemory in Redis and memory_limit in OceanBase.
//
// Changing the memory limit alone is not enough. A server does not use additional memory until its cache
// grows. It must release memory before the limit drops, or the kernel kills it. The cache therefore
// grows after the limit and shrinks before it.
//
// Each kind of cache has its own file and an entry in resizers. PostgreSQL has no entry, because changing
// shared_buffers requires a restart. TiDB has none, because its setting is cluster-wide. By default,
// that setting is a percentage of the memory limit, which each server rereads every minute
// (pkg/util/memory/meminfo.go in TiDB). CheckLimit handles a setting in bytes. UsableCPU and ReadOwnLimit
// report how much of its limits such a server can use.
//
// The caller provides the session and saves the original size for a rollback. Sizes are in bytes. A
// Server is not safe for concurrent use, and calls block until the server responds.
package servercache
