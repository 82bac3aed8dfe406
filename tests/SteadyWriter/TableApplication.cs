using Quicksilver.Client;
using Quicksilver.Model;

/// <summary>An application that holds a table for each prefix, and allocates as its requests would. It prints their states in one line.</summary>
internal static class TableApplication
{
    public static async Task RunAsync(string node, string keyspace, string[] prefixes)
    {
        await using var client = new QuicksilverClient(node);
        try
        {
            var tables = await Task.WhenAll(prefixes.Select(prefix =>
                client.Keyspace(keyspace).OpenTableAsync<string>(new() { Prefix = prefix, StartTimeout = TimeSpan.FromMinutes(2) })));
            using var requests = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            for (var printed = ""; await requests.WaitForNextTickAsync();)
            {
                GC.KeepAlive(new byte[1 << 20]);
                var state = string.Join('|', tables.Select(table => $"It has {table.Current.Count} keys. {table.Problem ?? "It is current."}"));
                if (state != printed)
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
