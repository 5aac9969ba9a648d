//go:build first

package main

import "balsa/server/partition"

// The first release has this field, and 0.2 lacks it.
var _ = func(a *partition.ShareAcquiring) *partition.ShareChange { return &a.ShareChange }
