package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/routing"
)

// exchangesPage is the list of exchanges.
type exchangesPage struct {
	Find      string
	Exchanges []*operator.Exchange
	Pages     *pages
}

// bindingList is one page of some bindings.
type bindingList struct {
	Bindings []operator.Binding
	Pages    *pages
}

func (v *visit) bindingList(all []operator.Binding) (l bindingList) {
	l.Bindings, l.Pages = pageOf(all, v.r.URL)
	return l
}

// exchangePage shows an exchange, and the bindings to it and from it.
type exchangePage struct {
	bindingList

	Exchange *operator.Exchange
}

// Internal says whether only other exchanges may publish to the exchange.
func (p *exchangePage) Internal() bool { return slices.Contains(p.Exchange.Flags, "internal") }

// bindingsPage shows a queue as clients of AMQP know it.
type bindingsPage struct {
	queueHead
	bindingList

	Routing *operator.QueueRouting // nil: they do not use it
}

// exchangeURL has the names in the query, because they may have any bytes.
func exchangeURL(vhost, name string) string {
	return "/exchanges/describe?" + url.Values{"vhost": {vhost}, "name": {name}}.Encode()
}

func (v *visit) exchanges() error {
	topology, err := v.ops.Topology(v.r.Context(), v.cluster.Queues)
	if err != nil {
		return err
	}
	topology = v.ops.WithTraffic(v.r.Context(), topology)
	page := &exchangesPage{Find: typed(v.r.URL.Query(), "find")}
	names := slices.DeleteFunc(topology.ExchangeNames(), func(n routing.Name) bool {
		return !hasText(n.VHost+"\n"+n.Name, page.Find)
	})
	names, page.Pages = pageOf(names, v.r.URL)
	for _, name := range names {
		page.Exchanges = append(page.Exchanges, topology.DescribeExchange(name))
	}
	v.show(http.StatusOK, "exchanges", "queues", "Exchanges", page)
	return nil
}

// chosenExchange returns the exchange in the query, with the topology around it.
func (v *visit) chosenExchange() (operator.Topology, *operator.Exchange, error) {
	query := v.r.URL.Query()
	name := routing.Name{VHost: cmp.Or(query.Get("vhost"), routing.DefaultVHost), Name: query.Get("name")}
	topology, err := v.ops.TopologyAround(v.r.Context(), v.cluster.Queues, name)
	if err != nil {
		return topology, nil, err
	}
	e := topology.DescribeExchange(name)
	if e == nil {
		return topology, nil, &plainError{
			http.StatusNotFound, "There is no " + safetext.Line(name.AsExchange()),
			"It was deleted, or you may not describe it.",
		}
	}
	return topology, e, nil
}

func (v *visit) describeExchange() error {
	topology, e, err := v.chosenExchange()
	if err != nil {
		return err
	}
	name := routing.Name{VHost: e.VHost, Name: e.Name}
	e = v.ops.WithTraffic(v.r.Context(), topology).DescribeExchange(name)
	page := &exchangePage{v.bindingList(append(topology.BindingsToExchange(name), e.Bindings...)), e}
	v.show(http.StatusOK, "exchange", "queues", "Exchange "+exchangeLabel(e.Name), page)
	return nil
}

func (v *visit) queueBindings() (err error) {
	page := &bindingsPage{}
	if page.queueHead, err = v.queueHead(v.r.PathValue("queue"), "bindings"); err != nil {
		return err
	}
	if page.Routing, err = v.ops.QueueRouting(v.r.Context(), page.Queue.Queue); err != nil {
		return err
	}
	if page.Routing != nil {
		page.bindingList = v.bindingList(page.Routing.Bindings)
	}
	v.show(http.StatusOK, "bindings", "queues", "Bindings of "+page.Queue.Label(), page)
	return nil
}
