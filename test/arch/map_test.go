package arch

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestEachFolderOfTestsIsOnTheMap(t *testing.T) {
	var mapped []string
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(readFile(t, "../README.md"), -1) {
		for _, name := range quoted.FindAllStringSubmatch(cell, -1) {
			mapped = append(mapped, name[1])
		}
	}
	entries, err := os.ReadDir("..")
	if err != nil {
		t.Fatal(err)
	}
	var folders []string
	for _, e := range entries {
		if e.IsDir() {
			folders = append(folders, e.Name())
		}
	}
	if slices.Sort(mapped); !slices.Equal(mapped, folders) {
		t.Errorf("test/README.md lists\n%v, but the folders are\n%v", mapped, folders)
	}
}
