// Package database is the group that talks to database servers and reads their files, within one budget for each
// server.
//
// It may import the groups system, sql and api. Start with package activeprobe, which owns every login.
package database
