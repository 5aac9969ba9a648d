package backupcmd

// ArchiveCmd is `balsa archive`.
type ArchiveCmd struct {
	Copy    copyCmd    `cmd:"" help:"Copy an archive to another place, also with another key."`
	Promote promoteCmd `cmd:"" help:"Make a cluster that was copied or moved the owner of its archive."`
}
