package log

import "balsa/log/internal/scratch"

// OpenEphemeral returns an empty log that ends with Close or with the process. It calls no fsync,
// although it reports entries as durable. Its newest bytes are in memory. The others are in files of
// opts.FS whose paths begin with prefix. Close deletes them; after a crash the caller must.
func OpenEphemeral(prefix string, opts Options) (*Log, error) {
	opts.FS = scratch.New(opts.withDefaults().FS, prefix)
	opts.Syncer, opts.Journal, opts.Files, opts.Budget = nil, nil, nil, nil
	l, _, err := Open(prefix, opts)
	return l, err
}

// Ephemeral reports whether OpenEphemeral has made the log.
func (l *Log) Ephemeral() bool {
	_, is := l.fs.FS.(*scratch.FS)
	return is
}
