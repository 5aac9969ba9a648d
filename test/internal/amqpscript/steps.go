package amqpscript

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var stepPattern = regexp.MustCompile(`^(?:([a-z])(\d*): )?(.+)$`)

// run carries out a step.
func (p *player) run(l line) error {
	m := stepPattern.FindStringSubmatch(l.text)
	words := split(p.names.expand(m[3]), ' ')
	channel, err := strconv.ParseUint(cmp.Or(m[2], fmt.Sprint(defaultChannel(words[0]))), 10, 16)
	if err == nil {
		err = p.do(cmp.Or(m[1], "a"), channel, words)
	}
	if err != nil {
		return fmt.Errorf("line %d: > %s\n%w", l.number, l.text, err)
	}
	return nil
}

func (p *player) do(name string, channel uint64, words []string) (err error) {
	c := p.conns[name]
	switch verb := words[0]; {
	case verb == "quiet":
		d, err := time.ParseDuration(cmp.Or(strings.Join(words[1:], ""), quietTime.String()))
		p.wait(d)
		return err
	case verb == "times" && len(words) > 2:
		n, err := strconv.Atoi(words[1])
		for i := 1; i <= n && err == nil; i++ {
			err = p.do(name, channel, split(strings.ReplaceAll(strings.Join(words[2:], " "), "%", fmt.Sprint(i)), ' '))
		}
		return err
	case verb == "until" && len(words) > 2:
		return p.until(name, channel, words[1], words[2:])
	case verb == "connect":
		_, err = p.connect(name, parseFields(words[1:]))
		return err
	case verb == "dial":
		if c, err = p.dial(name, defaultFrameMax); err == nil {
			c.manual = true
		}
		return err
	case c == nil || c.closed:
		if c, err = p.connect(name, nil); err != nil {
			return err
		}
	}
	return p.doOn(c, channel, words)
}

// doOn carries out a step that needs a connection.
func (p *player) doOn(c *connection, channel uint64, words []string) error {
	verb := words[0]
	needsChannel := channel != 0 && !slices.Contains([]string{"manual", "drop", "channel.open"}, verb)
	if needsChannel && !c.manual && c.channels[channel] == nil {
		if err := p.call(c, channel, "channel.open-ok", "channel.open"); err != nil {
			return err
		}
	}
	var e encoder
	switch {
	case verb == "manual":
		c.manual = true
	case verb == "drop":
		c.close()
	case verb == "raw" && len(words) == 2:
		c.write([]byte(e.unquote(words[1])))
	case verb == "frame" && len(words) > 1:
		e.frame(e.integer(words[1]), channel, func() { e.hex(strings.Join(words[2:], "")) })
		c.write(e.out)
	default:
		return c.send(channel, words...)
	}
	return e.err
}

func (p *player) until(name string, channel uint64, want string, words []string) error {
	for deadline := time.Now().Add(p.Timeout); ; p.wait(pollInterval) {
		if err := p.do(name, channel, words); err != nil {
			return err
		}
		a, err := p.next(p.conns[name], channel)
		switch {
		case err != nil:
			return err
		case slices.Contains(a.words, want):
			p.pending = append(p.pending, a)
			return nil
		case !strings.HasPrefix(a.words[0], words[0]) && a.words[0] != "channel.close":
			return fmt.Errorf("unexpected %s", p.text(a))
		case time.Now().After(deadline):
			return fmt.Errorf("after %v the answer is still %s", p.Timeout, p.text(a))
		}
	}
}
