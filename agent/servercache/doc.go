// Package servercache sizes the cache that a database server keeps in its own memory
// while it serves: InnoDB's buffer pool, WiredTiger's cache, TiKV's block cache and what Redis
// may hold, and all that OceanBase may take.
//
// A memory limit alone does not make a database smaller or faster. A server that is
// given more memory does not use it before its cache is told, and one that is to have
// less must give it back first, or the kernel kills it. So a cache grows after the limit
// and shrinks before it.
//
// Each engine has a file of its own and a line in levers. PostgreSQL has none:
// shared_buffers is set when it starts. Nor has TiDB: its setting is one for all servers of
// a cluster, and as a percentage, which is its default, it goes by the memory limit that each
// server reads anew every minute (pkg/util/memory/meminfo.go there). CheckLimit is for one that
// is given in bytes.
//
// Nothing here logs in: the caller brings a session, and keeps the size that was there
// for the way back. Sizes are bytes. A Server is used by one goroutine at a time, and calls block
// for as long as the server takes.
package servercache
