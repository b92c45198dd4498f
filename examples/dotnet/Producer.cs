using System;
using Apache.NMS;

public static class Producer
{
    public static void Main()
    {
        // Both outlast a failure, so the next session repeats the SEND. The broker stores one message per duplicate-id.
        string line = Console.ReadLine();
        Guid id = Guid.NewGuid();
        Broker.Run(session =>
        {
            IMessageProducer producer = session.CreateProducer(session.GetQueue("orders"));
            while (line != null)
            {
                ITextMessage message = session.CreateTextMessage(line);
                message.Properties.SetString("duplicate-id", id.ToString());
                producer.Send(message); // waits for the RECEIPT
                Console.WriteLine("stored " + line);
                line = Console.ReadLine();
                id = Guid.NewGuid();
            }
        });
    }
}
