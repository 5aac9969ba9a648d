// Package recordcmd has the commands that write and read records: `balsa produce`, `consume`,
// `bench`, `topic export` and `topic import`. The last three are built on the first two, and so is
// `balsa queue send`. The files text_*.go convert records from and to text and JSON.
package recordcmd
