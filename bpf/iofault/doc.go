// Package iofault makes the file operations of a cgroup fail, or alters what they read.
package iofault
