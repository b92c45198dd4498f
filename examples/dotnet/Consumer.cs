using System;
using System.Text;
using Apache.NMS;
using Apache.NMS.Stomp;

public static class Consumer
{
    const string Nodes = "stomp:failover:(tcp://127.0.0.1:61613,tcp://127.0.0.1:61623,tcp://127.0.0.1:61633)";

    // The library treats a message with content-length as binary.
    static string TextOf(IMessage message)
    {
        var text = message as ITextMessage;
        return text != null ? text.Text : Encoding.UTF8.GetString(((IBytesMessage)message).Content);
    }

    public static void Main()
    {
        using (IConnection connection = new ConnectionFactory(Nodes).CreateConnection("shop", "secret"))
        using (ISession session = connection.CreateSession(AcknowledgementMode.IndividualAcknowledge))
        using (IMessageConsumer consumer = session.CreateConsumer(session.GetQueue("orders")))
        {
            connection.Start();
            while (true)
            {
                IMessage message = consumer.Receive();
                Console.WriteLine(TextOf(message)); // process the message, then acknowledge it
                message.Acknowledge();
            }
        }
    }
}
