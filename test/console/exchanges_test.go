package console

// exchanges adds a binding, publishes through it, and removes it.
func exchanges(w *browser) {
	w.run("", "exchange", "create", "events", "--type", "topic")
	w.run("", "queue", "create", "invoices")
	w.visit("/exchanges")
	w.press("events")
	w.press("Add a binding…")
	w.enter("destination", "invoices")
	w.enter("key", "order.*")
	w.picture("bind")
	w.press("Add the binding")
	w.shows("Remove…")
	w.visit("/exchanges/describe?name=events", "order.*")
	w.picture("exchange")

	w.press("Publish a message")
	w.enter("key", "refund.paid")
	w.enter("body", "hello from the console")
	w.enter("headers", "region=eu")
	w.press("Publish")
	w.shows("The message was unroutable")
	w.enter("key", "order.paid")
	w.press("Publish")
	w.shows("routed to 1 queue")
	w.picture("publish")
	w.press("invoices")
	w.shows("Waiting", "hello from the console")

	w.press("Bindings")
	w.press("Remove…")
	w.press("Remove the binding")
	w.shows("There are no bindings")
	w.run("", "exchange", "delete", "events", "--yes")
	w.run("", "queue", "delete", "invoices", "--yes")
}
