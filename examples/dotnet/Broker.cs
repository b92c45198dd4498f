using System;
using System.Threading;
using System.Threading.Tasks;
using Apache.NMS;
using Apache.NMS.Stomp;

public static class Broker
{
    static readonly string[] Nodes = { "tcp://127.0.0.1:61613", "tcp://127.0.0.1:61623", "tcp://127.0.0.1:61633" };
    // The library asks for a heart-beat every 30 s.
    const string Timeouts = "?transport.receiveTimeout=32000&transport.sendTimeout=15000";

    // Calls `work` until it returns. After each failure, it gets a session at the next node.
    public static void Run(Action<ISession> work)
    {
        for (int attempt = new Random().Next(Nodes.Length); ; attempt++)
        {
            var factory = new ConnectionFactory(Nodes[attempt % Nodes.Length] + Timeouts);
            Task<IConnection> opening = Task.Run(() => factory.CreateConnection("shop", "secret"));
            try
            {
                if (!opening.Wait(5000)) throw new TimeoutException("the node does not answer");
                IConnection connection = opening.Result;
                connection.ExceptionListener += error => Console.Error.WriteLine(error.Message);
                connection.RequestTimeout = TimeSpan.FromSeconds(5);
                connection.Start();
                connection.RequestTimeout = TimeSpan.FromSeconds(35); // a SEND to a full queue gets its ERROR after 30 s
                work(connection.CreateSession(AcknowledgementMode.IndividualAcknowledge));
                return;
            }
            catch (Exception error)
            {
                Console.Error.WriteLine(error.GetBaseException().Message);
            }
            finally
            {
                // In the background, because a silent node makes it wait.
                opening.ContinueWith(opened => opened.Result.Dispose(), TaskContinuationOptions.OnlyOnRanToCompletion);
            }
            Thread.Sleep(1000);
        }
    }
}
