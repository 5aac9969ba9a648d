// Package metastore keeps the log, the term, the vote and the snapshots of the metadata group.
// ../../FORMAT.md describes the files.
//
// The package promises:
//
//   - A change is durable before it is visible, except during a rebuild, see Store.BeginRebuild.
//
//   - Reads come from memory, so they never return damaged bytes. Each entry that they return has a checksum.
//
//   - A Store is safe for concurrent use after Load, Bootstrap or BeginRebuild.
package metastore
