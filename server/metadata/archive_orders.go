package metadata

import (
	"balsa/protocol/rules/archiving"
)

// archiveOrderDefs returns the broker configs by which commands give orders to all nodes.
func archiveOrderDefs() []ConfigDef {
	return []ConfigDef{
		{
			Name: archiving.PromoteConfig, Type: typeString, Hidden: true, check: func(value string) error {
				_, err := archiving.ParsePromote(value)
				return err
			},
			Doc: "Lets a copy of the cluster go on in a new timeline of the archive. Set by `balsa archive promote`.",
		},
		{
			Name: archiving.ConfirmConfig, Type: typeLong, Default: "0", Hidden: true, check: atLeast(0),
			Doc: "Confirms that a moved cluster is no copy, so that it may delete. Set by `balsa archive promote`.",
		},
		{
			Name: archiving.SnapshotConfig, Type: typeLong, Default: "0", Hidden: true, check: atLeast(0),
			Doc: "The backup renews all snapshots up to this time, in ms since 1970. Set by `balsa backup snapshot`.",
		},
	}
}
