using System;
using System.Collections.Concurrent;
using System.Threading;
using System.Threading.Tasks;
using Apache.NMS;

public static class Producer
{
    class Pending
    {
        public string Queue, Body, Id = Guid.NewGuid().ToString();
        public TaskCompletionSource<bool> Stored =
            new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    static readonly BlockingCollection<Pending> Waiting = new BlockingCollection<Pending>();

    // A session is for one thread, so this thread sends for all callers.
    static Producer()
    {
        new Thread(SendAll) { IsBackground = true }.Start();
    }

    static void SendAll()
    {
        Pending next = null; // outlasts a failure, so the next session repeats the SEND
        Broker.Run(session =>
        {
            IMessageProducer producer = session.CreateProducer();
            while (true)
            {
                next = next ?? Waiting.Take();
                ITextMessage message = session.CreateTextMessage(next.Body);
                message.Properties.SetString("duplicate-id", next.Id);
                producer.Send(session.GetQueue(next.Queue), message); // waits for the RECEIPT
                next.Stored.SetResult(true);
                next = null;
            }
        });
    }

    // The task ends when the message's RECEIPT arrives. The broker stores one message per duplicate-id.
    public static Task SendOnce(string queue, string body)
    {
        var pending = new Pending { Queue = queue, Body = body };
        Waiting.Add(pending);
        return pending.Stored.Task;
    }

    public static void Main()
    {
        for (string line; (line = Console.ReadLine()) != null;)
        {
            SendOnce("orders", line).Wait();
            Console.WriteLine("stored " + line);
        }
    }
}
