using Quicksilver.Client;
using Quicksilver.Model;

/// <summary>An application that holds a table, and allocates as its requests would. It prints its state until it is killed.</summary>
internal static class TableApplication
{
    public static async Task RunAsync(string node, string keyspace)
    {
        await using var client = new QuicksilverClient(node);
        try
        {
            await using var table = await client.Keyspace(keyspace).OpenTableAsync<string>(new() { StartTimeout = TimeSpan.FromMinutes(2) });
            using var requests = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            for (var printed = ""; await requests.WaitForNextTickAsync();)
            {
                GC.KeepAlive(new byte[1 << 20]);
                if ($"It has {table.Current.Count} keys. {table.Problem ?? "It is current."}" is var state && state != printed)
                {
                    Console.WriteLine(printed = state);
                }
            }
        }
        catch (QuicksilverException e)
        {
            Console.WriteLine(e.Message);
        }
    }
}
