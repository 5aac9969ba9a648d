package console

import (
	"net/http"
	"net/url"
	"slices"

	"balsa/internal/client/operator"
	"balsa/internal/rules/routing"
	"balsa/internal/safetext"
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

func (v *visit) describeExchange() error {
	name := routing.Name{VHost: v.r.FormValue("vhost"), Name: v.r.FormValue("name")}
	topology, err := v.ops.TopologyAround(v.r.Context(), v.cluster.Queues, name)
	if err != nil {
		return err
	}
	e := v.ops.WithTraffic(v.r.Context(), topology).DescribeExchange(name)
	if e == nil {
		return &plainError{
			http.StatusNotFound, "There is no " + safetext.Line(name.AsExchange()),
			"It was deleted, or you may not describe it.",
		}
	}
	page := &exchangePage{v.bindingList(append(topology.BindingsToExchange(name), e.Bindings...)), e}
	v.show(http.StatusOK, "exchange", "queues", "Exchange "+safetext.Line(e.Name), page)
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
