package amqp

import "reflect"

// Method is a pointer to one of the method types, such as *BasicPublish.
type Method interface{ fields(c *coder) }

// MethodID has the number of a class in its upper half, and that of a method in its lower half.
type MethodID uint32

// IDOf returns the id of a method.
func IDOf(m Method) MethodID { return idsByType[reflect.TypeOf(m)] }

// String returns the name of the method, such as basic.publish.
func (id MethodID) String() string { return methodsByID[id].name }

// DecodeMethod reads the payload of a method frame. It returns the id also with an error.
func DecodeMethod(payload []byte) (Method, MethodID, *Error) {
	c := coder{b: payload, reading: true}
	id := MethodID(c.number(4))
	known, ok := methodsByID[id]
	if !ok {
		return nil, 0, Errorf(FrameError, "class %d has no method %d", uint16(id>>16), uint16(id))
	}
	m := known.create()
	m.fields(&c)
	if err := c.end(); err != nil {
		return nil, id, Errorf(FrameError, "cannot decode %s: %v", id, err)
	}
	return m, id, nil
}

type noFields struct{}

func (noFields) fields(*coder) {}

type methodRow struct {
	id     MethodID
	name   string
	typeOf reflect.Type // of the struct
}

func (r methodRow) create() Method { return reflect.New(r.typeOf).Interface().(Method) }

func row[M any](class, method MethodID, name string) methodRow {
	return methodRow{class<<16 | method, name, reflect.TypeFor[M]()}
}

func indexMethods(rows ...methodRow) (map[MethodID]methodRow, map[reflect.Type]MethodID) {
	byID, byType := map[MethodID]methodRow{}, map[reflect.Type]MethodID{}
	for _, r := range rows {
		byID[r.id], byType[reflect.PointerTo(r.typeOf)] = r, r.id
	}
	return byID, byType
}

var methodsByID, idsByType = indexMethods(
	row[ConnectionStart](10, 10, "connection.start"),
	row[ConnectionStartOK](10, 11, "connection.start-ok"),
	row[ConnectionTune](10, 30, "connection.tune"),
	row[ConnectionTuneOK](10, 31, "connection.tune-ok"),
	row[ConnectionOpen](10, 40, "connection.open"),
	row[ConnectionOpenOK](10, 41, "connection.open-ok"),
	row[ConnectionClose](10, 50, "connection.close"),
	row[ConnectionCloseOK](10, 51, "connection.close-ok"),
	row[ConnectionBlocked](10, 60, "connection.blocked"),
	row[ConnectionUnblocked](10, 61, "connection.unblocked"),
	row[ConnectionUpdateSecret](10, 70, "connection.update-secret"),
	row[ConnectionUpdateSecretOK](10, 71, "connection.update-secret-ok"),
	row[ChannelOpen](20, 10, "channel.open"),
	row[ChannelOpenOK](20, 11, "channel.open-ok"),
	row[ChannelFlow](20, 20, "channel.flow"),
	row[ChannelFlowOK](20, 21, "channel.flow-ok"),
	row[ChannelClose](20, 40, "channel.close"),
	row[ChannelCloseOK](20, 41, "channel.close-ok"),
	row[AccessRequest](30, 10, "access.request"),
	row[AccessRequestOK](30, 11, "access.request-ok"),
	row[ExchangeDeclare](40, 10, "exchange.declare"),
	row[ExchangeDeclareOK](40, 11, "exchange.declare-ok"),
	row[ExchangeDelete](40, 20, "exchange.delete"),
	row[ExchangeDeleteOK](40, 21, "exchange.delete-ok"),
	row[ExchangeBind](40, 30, "exchange.bind"),
	row[ExchangeBindOK](40, 31, "exchange.bind-ok"),
	row[ExchangeUnbind](40, 40, "exchange.unbind"),
	row[ExchangeUnbindOK](40, 51, "exchange.unbind-ok"),
	row[QueueDeclare](50, 10, "queue.declare"),
	row[QueueDeclareOK](50, 11, "queue.declare-ok"),
	row[QueueBind](50, 20, "queue.bind"),
	row[QueueBindOK](50, 21, "queue.bind-ok"),
	row[QueuePurge](50, 30, "queue.purge"),
	row[QueuePurgeOK](50, 31, "queue.purge-ok"),
	row[QueueDelete](50, 40, "queue.delete"),
	row[QueueDeleteOK](50, 41, "queue.delete-ok"),
	row[QueueUnbind](50, 50, "queue.unbind"),
	row[QueueUnbindOK](50, 51, "queue.unbind-ok"),
	row[BasicQos](60, 10, "basic.qos"),
	row[BasicQosOK](60, 11, "basic.qos-ok"),
	row[BasicConsume](60, 20, "basic.consume"),
	row[BasicConsumeOK](60, 21, "basic.consume-ok"),
	row[BasicCancel](60, 30, "basic.cancel"),
	row[BasicCancelOK](60, 31, "basic.cancel-ok"),
	row[BasicPublish](60, 40, "basic.publish"),
	row[BasicReturn](60, 50, "basic.return"),
	row[BasicDeliver](60, 60, "basic.deliver"),
	row[BasicGet](60, 70, "basic.get"),
	row[BasicGetOK](60, 71, "basic.get-ok"),
	row[BasicGetEmpty](60, 72, "basic.get-empty"),
	row[BasicAck](60, 80, "basic.ack"),
	row[BasicReject](60, 90, "basic.reject"),
	row[BasicRecoverAsync](60, 100, "basic.recover-async"),
	row[BasicRecover](60, 110, "basic.recover"),
	row[BasicRecoverOK](60, 111, "basic.recover-ok"),
	row[BasicNack](60, 120, "basic.nack"),
	row[ConfirmSelect](85, 10, "confirm.select"),
	row[ConfirmSelectOK](85, 11, "confirm.select-ok"),
	row[TxSelect](90, 10, "tx.select"),
	row[TxSelectOK](90, 11, "tx.select-ok"),
	row[TxCommit](90, 20, "tx.commit"),
	row[TxCommitOK](90, 21, "tx.commit-ok"),
	row[TxRollback](90, 30, "tx.rollback"),
	row[TxRollbackOK](90, 31, "tx.rollback-ok"),
)
