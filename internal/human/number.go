package human

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// Number reads a whole number, also as 1_000_000, 1e6 or 0x10.
func Number(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if n, err := strconv.ParseInt(strings.ReplaceAll(text, "_", ""), 10, 64); err == nil {
		return n, nil
	}
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return n, nil
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53 {
		return int64(f), nil
	}
	return 0, fmt.Errorf("%q must be a whole number", text)
}

// thousands matches a number whose commas separate groups of three digits.
var thousands = regexp.MustCompile(`^\d{1,3}(,\d{3})+(\.\d+)?\D*$`)

// Size reads a number of bytes: 1048576, 1MiB, 64k. MB is a million bytes and MiB is 2^20.
func Size(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if n, err := Number(text); err == nil {
		return n, nil
	}
	if strings.Contains(text, ",") && !thousands.MatchString(text) { // ParseBytes would read 1,5GB as 15GB
		return 0, fmt.Errorf("%q has a comma where a size has a point, such as 1.5GB", text)
	}
	size, err := humanize.ParseBytes(text)
	if err != nil || size > math.MaxInt64 {
		return 0, fmt.Errorf("%q is not a size such as 1048576, 64KiB or 10GB", text)
	}
	return int64(size), nil
}
