// Package clockfault skews the time that a database server reads, with uprobes on its C library.
package clockfault
