package amqp

// ExchangeDeclare is exchange.declare.
type ExchangeDeclare struct {
	Exchange, Type                                 string
	Passive, Durable, AutoDelete, Internal, NoWait bool
	Arguments                                      Table
}

func (m *ExchangeDeclare) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Exchange, &m.Type)
	c.bits(&m.Passive, &m.Durable, &m.AutoDelete, &m.Internal, &m.NoWait)
	c.table(&m.Arguments)
}

// ExchangeDelete is exchange.delete.
type ExchangeDelete struct {
	Exchange         string
	IfUnused, NoWait bool
}

func (m *ExchangeDelete) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Exchange)
	c.bits(&m.IfUnused, &m.NoWait)
}

// QueueDeclare is queue.declare.
type QueueDeclare struct {
	Queue                                           string
	Passive, Durable, Exclusive, AutoDelete, NoWait bool
	Arguments                                       Table
}

func (m *QueueDeclare) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Queue)
	c.bits(&m.Passive, &m.Durable, &m.Exclusive, &m.AutoDelete, &m.NoWait)
	c.table(&m.Arguments)
}

// QueueDeclareOK is queue.declare-ok.
type QueueDeclareOK struct {
	Queue     string
	Messages  uint32
	Consumers uint32
}

func (m *QueueDeclareOK) fields(c *coder) {
	c.shortStrings(&m.Queue)
	c.long(&m.Messages)
	c.long(&m.Consumers)
}

// QueuePurge is queue.purge.
type QueuePurge struct {
	Queue  string
	NoWait bool
}

func (m *QueuePurge) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Queue)
	c.bits(&m.NoWait)
}

// QueuePurgeOK is queue.purge-ok.
type QueuePurgeOK struct{ Messages uint32 }

func (m *QueuePurgeOK) fields(c *coder) { c.long(&m.Messages) }

// QueueDelete is queue.delete.
type QueueDelete struct {
	Queue                     string
	IfUnused, IfEmpty, NoWait bool
}

func (m *QueueDelete) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Queue)
	c.bits(&m.IfUnused, &m.IfEmpty, &m.NoWait)
}

// QueueDeleteOK is queue.delete-ok.
type QueueDeleteOK struct{ Messages uint32 }

func (m *QueueDeleteOK) fields(c *coder) { c.long(&m.Messages) }

// QueueUnbind is queue.unbind.
type QueueUnbind struct {
	Queue, Exchange, Key string
	Arguments            Table
}

func (m *QueueUnbind) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Queue, &m.Exchange, &m.Key)
	c.table(&m.Arguments)
}

// Bind names a binding from an exchange to a queue or to another exchange.
type Bind struct {
	Destination, Source, Key string
	NoWait                   bool
	Arguments                Table
}

func (m *Bind) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Destination, &m.Source, &m.Key)
	c.bits(&m.NoWait)
	c.table(&m.Arguments)
}

type (
	// ExchangeDeclareOK is exchange.declare-ok.
	ExchangeDeclareOK struct{ noFields }
	// ExchangeDeleteOK is exchange.delete-ok.
	ExchangeDeleteOK struct{ noFields }
	// ExchangeBind is exchange.bind.
	ExchangeBind struct{ Bind }
	// ExchangeBindOK is exchange.bind-ok.
	ExchangeBindOK struct{ noFields }
	// ExchangeUnbind is exchange.unbind.
	ExchangeUnbind struct{ Bind }
	// ExchangeUnbindOK is exchange.unbind-ok.
	ExchangeUnbindOK struct{ noFields }
	// QueueBind is queue.bind.
	QueueBind struct{ Bind }
	// QueueBindOK is queue.bind-ok.
	QueueBindOK struct{ noFields }
	// QueueUnbindOK is queue.unbind-ok.
	QueueUnbindOK struct{ noFields }
)
