package doctor

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/kafkaerr"
)

// judge returns the findings in the order in which a client would meet the faults.
func (e *examination) judge() []finding {
	all := e.judgeSeeds()
	if !slices.ContainsFunc(e.seeds, (*visit).served) {
		return all
	}
	return slices.Concat(all, e.judgeUnguarded(), e.judgeAdvertised(), e.judgeNodes(), e.judgeReleases(), e.judgeHealth(),
		e.judgeDisks(), e.judgeArchive(), e.judgePartitions(), e.judgeGroups(), e.judgeQueues(), e.judgeRouting(),
		e.judgeOwners(), e.judgeACLs())
}

// judgeSeeds looks at the addresses that the user has given. An address that fails is no more than a
// warning if another one serves the user.
func (e *examination) judgeSeeds() []finding {
	var silent, refused []finding
	var answering []string
	served := slices.ContainsFunc(e.seeds, (*visit).served)
	for _, v := range e.seeds {
		switch {
		case v.silent != nil:
			remedy, why := connectRemedy(v.address, v.silent), connect.DialReason(v.silent)
			if e.profile != "" {
				remedy, why = remedy+e.profileRemedy(served), why+" (profile "+e.profile+")"
			}
			silent = append(silent, faultf(remedy, "no client can connect to %s: %s", v.address, why))
		case v.refused != nil:
			answering = append(answering, v.address)
			hint, _ := cli.Explain(v.refused)
			refused = append(refused, faultf(hint, "%s", cli.OneLine(v.refused)))
		default:
			answering = append(answering, v.address)
		}
	}
	if served {
		for i := range silent {
			silent[i].Status = isWarning
		}
	}
	how := "without TLS"
	if e.tls {
		how = "with TLS"
	}
	found := conclude("address", "connected "+how+" to "+strings.Join(answering, ", "), silent)
	if len(answering) == 0 {
		return found
	}
	login := "no user is needed"
	if e.user != "" {
		login = "as " + e.user
	}
	return append(found, conclude("login", login, refused)...)
}

// profileRemedy returns the end of the remedy for a profile's address at which no broker answers. A
// profile whose cluster still serves must not be deleted: it may hold the only copy of a password.
func (e *examination) profileRemedy(served bool) string {
	if !served {
		return connect.LeaveProfile(e.profile)
	}
	var addresses []string
	for _, n := range e.nodes {
		if !n.unregistered {
			addresses = append(addresses, n.address)
		}
	}
	return "; if the node has moved or was removed, update the profile: `balsa profile save " +
		safetext.Flag("--brokers", strings.Join(addresses, ",")) + " " + safetext.Arguments(e.profile) + "`"
}

// connectRemedy returns the remedy for an address of the user at which no broker answers.
func connectRemedy(address string, err error) string {
	host, port, _ := net.SplitHostPort(address)
	if unusable, ok := tlsRefusal(err); ok {
		if unusable == connect.ErrNoTLS {
			return "if the node ran with --secure before, it is open to everybody now: start it with that flag; else " + unusable.Hint
		}
		return unusable.Hint
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Sprintf("correct the name, or add it to the DNS or to /etc/hosts: `getent hosts %s` must print its address", safetext.Word(host))
	}
	timeout, ok := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, kafkaerr.ErrIsolated):
		return connect.UnavailableHint(err)
	case errors.Is(err, connect.ErrSilent):
		return "restart the process there: it hangs, or it is no broker"
	case errors.Is(err, connect.ErrHungUp), errors.Is(err, connect.ErrNotKafka):
		return "use the port of `balsa server --listen`, usually 9092"
	case errors.Is(err, syscall.ECONNREFUSED):
		return cli.UnreachableHint
	case ok && timeout.Timeout():
		return fmt.Sprintf("start the machine, or open port %s for this one in the firewalls between them", port)
	}
	return cli.UnreachableHint
}

// tlsRefusal returns the reason if a broker answers, but not with the TLS that the client wants.
func tlsRefusal(err error) (*connect.Refusal, bool) {
	if err == nil {
		return nil, false
	}
	return errors.AsType[*connect.Refusal](connect.TLSReason(err))
}

// judgeAdvertised looks at the addresses that the nodes give to clients.
func (e *examination) judgeAdvertised() []finding {
	var found []finding
	alive := int64(0)
	for _, n := range e.nodes {
		if n.down != "" || n.visit.starts() {
			continue // judgeNodes reports it
		}
		alive++
		closes := connect.IsHangUp(n.visit.silent) || errors.Is(n.visit.silent, connect.ErrHungUp)
		if closes && e.isSeed(n.address) {
			found = append(found, faultf("close connections of clients, or raise max-connections and max-connections-per-ip",
				"node %d has served one connection from here, but closes further ones", n.id))
		} else if closes {
			found = append(found, faultf("if its log says that it is at max-connections, raise that; else "+e.advertiseRemedy(n),
				"node %d tells clients to connect to %s, where connections are closed at once", n.id, n.address))
		} else if wrong := e.wrongAddress(n); wrong != "" {
			found = append(found, faultf(e.advertiseRemedy(n), "node %d tells clients to connect to %s, %s", n.id, n.address, wrong))
		} else if n.visit.refused != nil {
			hint, _ := cli.Explain(n.visit.refused)
			found = append(found, faultf(hint, "node %d does not serve you: %s", n.id, cli.OneLine(n.visit.refused)))
		}
	}
	return conclude("advertised", "clients here reach "+human.Plural(alive, "node"), found)
}

// isSeed says whether the user has given an address, and was served there.
func (e *examination) isSeed(address string) bool {
	return slices.ContainsFunc(e.seeds, func(v *visit) bool { return v.address == address && v.served() })
}

// wrongAddress returns the fault of the address that a node advertises, or an empty string.
func (e *examination) wrongAddress(n examinedNode) string {
	host, _, _ := net.SplitHostPort(n.address)
	ip := net.ParseIP(host)
	_, unresolved := errors.AsType[*net.DNSError](n.visit.silent)
	unusable, isUnusable := tlsRefusal(n.visit.silent)
	switch {
	case e.isElsewhere() && (host == "localhost" || ip != nil && ip.IsLoopback()):
		return "which is the client's own machine"
	case ip != nil && ip.IsUnspecified():
		return "which is no address of a machine"
	case unresolved:
		return "a name that does not resolve here"
	case isUnusable:
		return "which fails: " + unusable.Text
	case n.visit.silent != nil:
		return "where no broker answers: " + connect.DialReason(n.visit.silent)
	case n.visit.health != nil && n.visit.health.Node != n.id:
		return fmt.Sprintf("where node %d answers", n.visit.health.Node)
	case n.visit.health == nil: // then only the metadata shows it
		for _, other := range e.nodes {
			if other.id != n.id && other.down == "" && other.address == n.address {
				return fmt.Sprintf("as node %d does", other.id)
			}
		}
	}
	return ""
}

// isElsewhere says whether the cluster runs on other machines.
func (e *examination) isElsewhere() bool {
	return !slices.ContainsFunc(e.seeds, func(v *visit) bool { return v.served() && v.here })
}

// advertiseRemedy names an address that works, if a seed address leads to the node.
func (e *examination) advertiseRemedy(n examinedNode) string {
	if unusable, ok := tlsRefusal(n.visit.silent); ok {
		return unusable.Hint
	}
	if errors.Is(n.visit.silent, connect.ErrSilent) {
		return "restart the node: it hangs"
	}
	address, balsa := "HOST:PORT", false
	for _, v := range e.seeds {
		if e.leadsTo(v, n.id) {
			address = v.address
		}
		balsa = balsa || v.balsa
	}
	unless := ""
	if address == "HOST:PORT" && errors.Is(n.visit.silent, syscall.ECONNREFUSED) {
		unless = "start the node if it has stopped; else "
	}
	if balsa {
		return fmt.Sprintf("%sgive it an address that its clients reach: `balsa server --advertise %s`", unless, address)
	}
	protocol := "PLAINTEXT"
	if e.tls {
		protocol = "SSL"
	}
	if e.user != "" {
		protocol = "SASL_" + protocol
	}
	return fmt.Sprintf("%sgive it an address that its clients reach: `advertised.listeners=%s://%s`", unless, protocol, address)
}
