// Package sql is the group that reads the text of statements, without any I/O.
//
// It may import the group api. Start with package sqltext, which normalizes a text and removes its values.
package sql
