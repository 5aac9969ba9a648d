package commands

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/server/config"
)

// readyCmd is the health check of containers, whose image has nothing but balsa in it.
type readyCmd struct {
	AdminListen string        `placeholder:"HOST:PORT" help:"Admin port of the server (default: from the server's settings)."`
	CaughtUp    bool          `help:"Also fail while replicas of the server are behind their leaders."`
	Timeout     time.Duration `default:"5s" help:"How long the server may take to answer."`
}

// Help is shown below the flags.
func (c *readyCmd) Help() string {
	return `It exits with 0 if the server serves clients, with 1 and the reasons if it does not,
and with 3 if there is no answer.
It reads the server's variables and BALSA_CONFIG. In the image it also reads the flags in the container's command.`
}

// Run asks the server at /readyz.
func (c *readyCmd) Run(ctx context.Context, std *cli.Streams) error {
	address, err := c.address()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	page := address + "/readyz"
	if c.CaughtUp {
		page += "?require=replicas"
	}
	status, reasons, err := askReady(ctx, "http://"+page)
	if status == http.StatusBadRequest { // the port speaks TLS
		status, reasons, err = askReady(ctx, "https://"+page)
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		hint := "is the server running? if its admin port is elsewhere, name it with --admin-listen HOST:PORT"
		return &cli.Error{Err: err, Hint: hint, Code: cli.ExitUnreachable}
	}
	if err != nil {
		return err
	}
	if status != http.StatusOK {
		return cli.Failf("", "not ready: %s", strings.ReplaceAll(reasons, "\n", "; "))
	}
	_, err = fmt.Fprintln(std.Out, "ready")
	return err
}

// address returns the address at which this machine reaches the admin port.
func (c *readyCmd) address() (string, error) {
	listen := c.AdminListen
	if listen == "" {
		// A mistake in another setting does not matter here: the server reports it.
		cfg, _ := localConfig(containerCommand())
		listen = cmp.Or(cfg.AdminListen, os.Getenv("BALSA_ADMIN_LISTEN"), config.DefaultAdminListen)
	}
	if listen == config.NoAddress {
		return "", cli.Usagef("remove that setting: by default only the server's own machine reaches the port",
			"admin-listen is %s, so the server has no port that says whether it is ready", listen)
	}
	address, ok := connect.LocalAddress(listen)
	if !ok {
		return "", cli.Usagef("for example --admin-listen localhost:9292", "--admin-listen %q is not host:port", listen)
	}
	return address, nil
}

// maxReasons limits the answer.
const maxReasons = 64 << 10

func askReady(ctx context.Context, url string) (status int, reasons string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		// The request has no secret, and the certificate need not name localhost.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // see above
	}}
	response, err := client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxReasons))
	return response.StatusCode, strings.TrimSpace(string(text)), err
}
