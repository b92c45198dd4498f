using System;
using System.Text;
using Apache.NMS;

public static class Consumer
{
    // The library treats a message with content-length as binary.
    static string TextOf(IMessage message)
    {
        var text = message as ITextMessage;
        return text != null ? text.Text : Encoding.UTF8.GetString(((IBytesMessage)message).Content);
    }

    public static void Main()
    {
        Broker.Run(session =>
        {
            IMessageConsumer consumer = session.CreateConsumer(session.GetQueue("orders"));
            while (true)
            {
                IMessage message = consumer.Receive();
                if (message == null) throw new NMSConnectionException("the connection is lost");
                Console.WriteLine(TextOf(message)); // process the message, then acknowledge it
                message.Acknowledge();
            }
        });
    }
}
