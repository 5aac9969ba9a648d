package backups

// ArchiveCmd is `balsa archive`.
type ArchiveCmd struct {
	Copy copyCmd `cmd:"" help:"Copy an archive to another place, also with another key."`
}
