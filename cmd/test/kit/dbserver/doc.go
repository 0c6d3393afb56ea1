// Package dbserver starts real database servers for tests, the demonstration
// and the benchmark: PostgreSQL, MariaDB, Redis and Valkey from the trees of
// several Debian releases, and two servers built from Go modules, each in a
// data directory, cgroup and network namespace of its choice.
//
// It is not linked into anything that ships. A server runs until Stop; when
// the process that started it dies, the kernel kills the server.
//
// The functions that take a testing.TB start real database servers for tests that run against a
// real kernel, as root, in the test virtual machine or on a developer's host.
//
// None of them skips: a program that is
// missing fails the test. Whatever they start or make is gone when the test
// ends. They are not safe for concurrent use within one test.
//
// To add an engine, write a function that makes its data folder, hands the
// command line to start and waits until the server answers.
package dbserver
