package backupcmd

// ArchiveCmd is `balsa archive`.
type ArchiveCmd struct {
	Copy    copyCmd    `cmd:"" help:"Copy an archive to another place, also with another key."`
	Promote promoteCmd `cmd:"" help:"Let a cluster that was started from disk images write to the archive, in a new timeline."`
}
