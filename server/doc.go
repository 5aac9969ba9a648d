// Package server runs a broker. It connects the other packages, starts them in order, and stops
// them in order. Decisions about records, groups and the cluster are made in those packages.
//
// Server.open lists the steps that create the parts, and each part gets its needs from its constructor.
// later.go has the few calls against that order. run.go has the start and the stop.
//
// Programs can rely on [New], and on [Server.Run], [Server.Ready] and [Server.Client]. All other names may
// change in any release.
package server
