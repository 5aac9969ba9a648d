package amqp

// BasicQos is basic.qos.
type BasicQos struct {
	Size   uint32
	Count  uint16
	Global bool
}

func (m *BasicQos) fields(c *coder) {
	c.long(&m.Size)
	c.short(&m.Count)
	c.bits(&m.Global)
}

// BasicConsume is basic.consume.
type BasicConsume struct {
	Queue, Consumer                   string
	NoLocal, NoAck, Exclusive, NoWait bool
	Arguments                         Table
}

func (m *BasicConsume) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Queue, &m.Consumer)
	c.bits(&m.NoLocal, &m.NoAck, &m.Exclusive, &m.NoWait)
	c.table(&m.Arguments)
}

// BasicConsumeOK is basic.consume-ok.
type BasicConsumeOK struct{ Consumer string }

func (m *BasicConsumeOK) fields(c *coder) { c.shortStrings(&m.Consumer) }

// BasicCancel is basic.cancel.
type BasicCancel struct {
	Consumer string
	NoWait   bool
}

func (m *BasicCancel) fields(c *coder) {
	c.shortStrings(&m.Consumer)
	c.bits(&m.NoWait)
}

// BasicCancelOK is basic.cancel-ok.
type BasicCancelOK struct{ Consumer string }

func (m *BasicCancelOK) fields(c *coder) { c.shortStrings(&m.Consumer) }

// BasicPublish is basic.publish.
type BasicPublish struct {
	Exchange, Key        string
	Mandatory, Immediate bool
}

func (m *BasicPublish) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Exchange, &m.Key)
	c.bits(&m.Mandatory, &m.Immediate)
}

// BasicReturn is basic.return.
type BasicReturn struct {
	Code                Code
	Text, Exchange, Key string
}

func (m *BasicReturn) fields(c *coder) {
	unsigned(c, 2, &m.Code)
	c.shortStrings(&m.Text, &m.Exchange, &m.Key)
}

// BasicDeliver is basic.deliver.
type BasicDeliver struct {
	Consumer      string
	Tag           uint64
	Redelivered   bool
	Exchange, Key string
}

func (m *BasicDeliver) fields(c *coder) {
	c.shortStrings(&m.Consumer)
	c.longLong(&m.Tag)
	c.bits(&m.Redelivered)
	c.shortStrings(&m.Exchange, &m.Key)
}

// BasicGet is basic.get.
type BasicGet struct {
	Queue string
	NoAck bool
}

func (m *BasicGet) fields(c *coder) {
	c.reserved()
	c.shortStrings(&m.Queue)
	c.bits(&m.NoAck)
}

// BasicGetOK is basic.get-ok.
type BasicGetOK struct {
	Tag           uint64
	Redelivered   bool
	Exchange, Key string
	Messages      uint32
}

func (m *BasicGetOK) fields(c *coder) {
	c.longLong(&m.Tag)
	c.bits(&m.Redelivered)
	c.shortStrings(&m.Exchange, &m.Key)
	c.long(&m.Messages)
}

// BasicGetEmpty is basic.get-empty.
type BasicGetEmpty struct{}

func (*BasicGetEmpty) fields(c *coder) { c.shortStrings(new(string)) }

// BasicAck is basic.ack.
type BasicAck struct {
	Tag      uint64
	Multiple bool
}

func (m *BasicAck) fields(c *coder) {
	c.longLong(&m.Tag)
	c.bits(&m.Multiple)
}

// BasicReject is basic.reject.
type BasicReject struct {
	Tag     uint64
	Requeue bool
}

func (m *BasicReject) fields(c *coder) {
	c.longLong(&m.Tag)
	c.bits(&m.Requeue)
}

// BasicRecoverAsync is basic.recover-async.
type BasicRecoverAsync struct{ Requeue bool }

func (m *BasicRecoverAsync) fields(c *coder) { c.bits(&m.Requeue) }

// BasicRecover is basic.recover.
type BasicRecover struct{ Requeue bool }

func (m *BasicRecover) fields(c *coder) { c.bits(&m.Requeue) }

// BasicNack is basic.nack.
type BasicNack struct {
	Tag               uint64
	Multiple, Requeue bool
}

func (m *BasicNack) fields(c *coder) {
	c.longLong(&m.Tag)
	c.bits(&m.Multiple, &m.Requeue)
}

// ConfirmSelect is confirm.select.
type ConfirmSelect struct{ NoWait bool }

func (m *ConfirmSelect) fields(c *coder) { c.bits(&m.NoWait) }

type (
	// BasicQosOK is basic.qos-ok.
	BasicQosOK struct{ noFields }
	// BasicRecoverOK is basic.recover-ok.
	BasicRecoverOK struct{ noFields }
	// ConfirmSelectOK is confirm.select-ok.
	ConfirmSelectOK struct{ noFields }
	// TxSelect is tx.select.
	TxSelect struct{ noFields }
	// TxSelectOK is tx.select-ok.
	TxSelectOK struct{ noFields }
	// TxCommit is tx.commit.
	TxCommit struct{ noFields }
	// TxCommitOK is tx.commit-ok.
	TxCommitOK struct{ noFields }
	// TxRollback is tx.rollback.
	TxRollback struct{ noFields }
	// TxRollbackOK is tx.rollback-ok.
	TxRollbackOK struct{ noFields }
)
