package balsa;

import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.core.AnonymousQueue;
import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.DirectExchange;
import org.springframework.amqp.core.MessageListener;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.TopicExchange;
import org.springframework.amqp.rabbit.connection.AbstractConnectionFactory.AddressShuffleMode;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.adapter.MessageListenerAdapter;
import org.springframework.amqp.rabbit.listener.adapter.ReplyingMessageListener;

/** Spring AMQP. The arguments are check or load, and then the addresses of the nodes. */
public final class Client {
  private static final long TIMEOUT_MS = 90_000;

  public static void main(String[] args) {
    var addresses = List.of(args).subList(1, args.length);
    try {
      if (args[0].equals("load")) {
        load(connect(String.join(",", addresses)));
      } else {
        check(connect(args[1]), connect(args[args.length - 1]));
      }
    } catch (Exception e) {
      System.out.println("FAIL spring: " + e);
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  private static CachingConnectionFactory connect(String addresses) {
    var factory = new CachingConnectionFactory("127.0.0.1");
    factory.setAddresses(addresses);
    factory.setAddressShuffleMode(AddressShuffleMode.NONE);
    factory.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
    return factory;
  }

  private static SimpleMessageListenerContainer listen(
      CachingConnectionFactory factory, String queue, MessageListener listener) {
    var container = new SimpleMessageListenerContainer(factory);
    container.setQueueNames(queue);
    container.setMessageListener(listener);
    container.start();
    return container;
  }

  private static void expect(Object got, Object want) {
    if (!Objects.equals(got, want)) {
      throw new IllegalStateException("got " + got + ", want " + want);
    }
  }

  private static void check(CachingConnectionFactory one, CachingConnectionFactory other) throws Exception {
    var name = "spring-" + UUID.randomUUID();
    var admin = new RabbitAdmin(one);
    var template = new RabbitTemplate(one);
    var queue = new Queue(name);
    var exchange = new TopicExchange(name);
    expect(admin.getQueueInfo(name), null);
    admin.declareQueue(queue);
    admin.declareExchange(exchange);
    admin.declareBinding(BindingBuilder.bind(queue).to(exchange).with("order.*"));
    var sent = new CorrelationData();
    template.convertAndSend(name, "order.paid", "lamp", sent);
    expect(sent.getFuture().get(TIMEOUT_MS, TimeUnit.MILLISECONDS).ack(), true);
    expect((long) admin.getQueueInfo(name).getMessageCount(), 1L);
    System.out.println("PASS spring: RabbitAdmin, and a correlated confirm");

    var bodies = new LinkedBlockingQueue<String>();
    var container = listen(other, name, message -> {
      bodies.add(new String(message.getBody()));
      if (!message.getMessageProperties().isRedelivered()) {
        throw new IllegalStateException("the first attempt fails on purpose");
      }
    });
    expect(bodies.poll(TIMEOUT_MS, TimeUnit.MILLISECONDS), "lamp");
    expect(bodies.poll(TIMEOUT_MS, TimeUnit.MILLISECONDS), "lamp");
    container.stop();
    expect(template.receive(name), null);
    System.out.println("PASS spring: a listener container gets a message again after an exception");

    ReplyingMessageListener<String, String> upper = String::toUpperCase;
    container = listen(other, name, new MessageListenerAdapter(upper));
    for (boolean temporary : List.of(false, true)) {
      var caller = new RabbitTemplate(one);
      caller.setReplyTimeout(TIMEOUT_MS);
      caller.setUseTemporaryReplyQueues(temporary);
      expect(caller.convertSendAndReceive(name, "order.asked", "chair"), "CHAIR");
    }
    container.stop();
    expect(admin.deleteQueue(name) && admin.deleteExchange(name), true);
    System.out.println("PASS spring: convertSendAndReceive, with direct reply-to and with a temporary queue");
  }

  private static void load(CachingConnectionFactory factory) throws InterruptedException {
    var name = "load-spring";
    var admin = new RabbitAdmin(factory);
    admin.setRedeclareManualDeclarations(true);
    admin.afterPropertiesSet();
    var temporary = new AnonymousQueue();
    admin.declareQueue(temporary);
    admin.declareBinding(BindingBuilder.bind(temporary).to(new DirectExchange("amq.direct")).with(name));
    listen(factory, name, message -> System.out.println("received " + new String(message.getBody())));
    var template = new RabbitTemplate(factory);
    for (int number = 0; ; number++) {
      var sent = new CorrelationData(Integer.toString(number));
      try {
        template.convertAndSend(name, "", sent.getId(), sent);
        sent.getFuture().thenAccept(confirm -> {
          if (confirm.ack()) {
            System.out.println("confirmed " + sent.getId());
          }
        });
      } catch (AmqpException e) {
        System.err.println(e);
      }
      Thread.sleep(20);
    }
  }
}
