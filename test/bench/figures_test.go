package main

import (
	"strings"
	"testing"
)

func TestFigures(t *testing.T) {
	var all table
	all.add("MB/s", "balsa-3", figure{pass: 0, value: 100, steal: 0.12})
	all.add("MB/s", "balsa-3", figure{pass: 1, value: 200, steal: 0.03})
	all.add("MB/s", "balsa-1", figure{pass: 1, value: 300})
	all.add("MB/s", "kafka-3", figure{pass: 1, value: 50}) // its first pass has failed
	all.add("s", "balsa-3", figure{pass: 0, value: 20})
	all.add("s", "balsa-3", figure{pass: 1, value: 360, unfinished: true})
	all.add("s", "kafka-3", figure{pass: 0, value: 167})
	all.add("epoch", "balsa-3", figure{value: 1.05, absolute: true})
	all.add("epoch", "kafka-3", figure{value: 2, absolute: true})
	var out strings.Builder
	all.print(&out, "", []string{"balsa-3", "balsa-1", "kafka-3"}, "")
	want := `
|       | balsa-3               | balsa-1 | kafka-3 | balsa-3 ÷ balsa-1 | balsa-3 ÷ kafka-3 | balsa-1 ÷ kafka-3 | steal  |
| ----- | --------------------- | ------- | ------- | ----------------- | ----------------- | ----------------- | ------ |
| MB/s  | 150                   | 300     | 50      | 0.67              | 4.00              | 6.00              | 12.0 % |
| s     | 20, **not after 360** | –       | 167     | –                 | –                 | –                 | 0.0 %  |
| epoch | 1.05                  | –       | 2.00    | –                 | –                 | –                 | 0.0 %  |
`
	if strings.TrimSpace(out.String()) != strings.TrimSpace(want) {
		t.Errorf("got:\n%s\nwant:\n%s", out.String(), want)
	}
}
