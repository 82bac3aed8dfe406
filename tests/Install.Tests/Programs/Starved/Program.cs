using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Model;

// Blocks the threads of the pool for longer than a call and several heartbeats may take, and prints what the client makes of that.
// On a busy machine the first connection takes several attempts, whose warnings are not about the pool.
var isConnected = false;
using var loggers = LoggerFactory.Create(logging => logging.AddSimpleConsole().AddFilter(level => isConnected && level >= LogLevel.Warning));
using var client = new QuicksilverClient(new() { ConnectionString = args[0], Deadline = TimeSpan.FromMinutes(1) }, TimeProvider.System, loggers);
var keys = client.Keyspace("starved");
await keys.GetAsync("a");
isConnected = true;

var hasty = new ReadOptions { Deadline = TimeSpan.FromSeconds(8) };
var answers = Enumerable.Range(0, 200).Select(_ => Task.Factory.StartNew(Get, TaskCreationOptions.PreferFairness));
foreach (var answer in (await Task.WhenAll(answers)).Distinct())
{
    Console.WriteLine(answer);
}

string Get()
{
    try
    {
        keys.GetAsync("a", hasty).AsTask().GetAwaiter().GetResult();
        return "answered";
    }
    catch (QuicksilverException e)
    {
        return e.Message.Contains("thread pool", StringComparison.Ordinal) ? "starved" : e.Message;
    }
}
