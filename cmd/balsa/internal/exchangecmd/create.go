package exchangecmd

import (
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/rules/routing"
)

type createCmd struct {
	oneExchange
	Type string `enum:"direct,fanout,topic,headers,x-delayed-message" default:"direct" help:"One of ${enum}."`
	argumentFlags
	Transient   bool `help:"For clients that declare it as not durable. It is stored all the same."`
	AutoDelete  bool `help:"Delete it when its last binding is removed."`
	Internal    bool `help:"Take messages only from other exchanges."`
	IfNotExists bool `help:"Succeed if an equivalent exchange is there."`
}

// Help is shown below the flags.
func (c *createCmd) Help() string {
	return `A client that declares the exchange must give the same type, flags and arguments.
--arg alternate-exchange=NAME names the exchange for messages that no binding matches.

` + argumentHelp
}

// Run declares the exchange.
func (c *createCmd) Run(ctx context.Context, std *cli.Streams) (err error) {
	e := &routing.Exchange{
		Name: c.name(), Type: c.Type, Durable: !c.Transient, AutoDelete: c.AutoDelete, Internal: c.Internal,
	}
	if e.Arguments, err = c.table(); err != nil {
		return err
	}
	return withSession(ctx, &c.Connection, func(ctx context.Context, s *session) error {
		verb, result := routing.Declare, "created exchange %s\n"
		if s.Exchange(e.Name) != nil {
			if !c.IfNotExists {
				return cli.Failf("--if-not-exists makes this a success", "%s exists", e.Name.AsExchange())
			}
			verb, result = routing.Verify, "exchange %s exists\n"
		}
		if err := s.do(ctx, verb, e); err != nil {
			return err
		}
		fmt.Fprintf(std.Out, result, c.Name)
		return nil
	})
}
