using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary><c>helm test</c>: writes a key at the hub, and reads it from the own data of each region.</summary>
internal static class InstallationCheck
{
    private const string Keyspace = "helm-test";

    /// <summary>For a new installation to start. Helm waits five minutes by default.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <param name="writer">The gateway to write at. Empty for the certificate of a region, which may not write.</param>
    /// <param name="readers">A gateway of each region.</param>
    public static async Task<int> RunAsync(string certificate, string writer, string[] readers, CancellationToken stop)
    {
        var time = TimeProvider.System;
        var (began, value) = (time.GetTimestamp(), time.GetUtcNow().ToString("O"));
        var written = Revision.None;
        var isGood = writer.Length == 0 || await RepeatAsync(writer, async client =>
        {
            var keyspace = await client.EnsureKeyspaceAsync(Keyspace, stop);
            written = (await keyspace.PutAsync("last", value, cancellation: stop)).Revision;
            return $"wrote revision {written}";
        });
        foreach (var reader in isGood ? readers : [])
        {
            // Eventual, because the hub would answer a session read for a region that does not replicate.
            isGood &= await RepeatAsync(reader, writer.Length == 0 ? ReachHubAsync : async client =>
                (await client.Keyspace(Keyspace).GetAsync("last", ReadOptions.Eventual, stop))?.Revision >= written ? "read it" : null);
        }

        return isGood ? ExitCodes.Ok : ExitCodes.Unavailable;

        async Task<string?> ReachHubAsync(IQuicksilverClient client)
        {
            await client.Catalog.FindAsync(Keyspace, ReadOptions.Linearizable, stop);
            return "is ready, and reaches the hub";
        }

        // The attempt returns what it did, or null if it is too early.
        async Task<bool> RepeatAsync(string gateway, Func<IQuicksilverClient, Task<string?>> attempt)
        {
            await using var client = OperatorClient.Open([gateway], certificate, time);
            string problem;
            do
            {
                try
                {
                    if (await attempt(client) is { } done)
                    {
                        Console.WriteLine($"{gateway}: {done}");
                        return true;
                    }

                    problem = "it does not have the write";
                }
                catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotHeld)
                {
                    Console.WriteLine($"{gateway}: answers, and does not replicate the keyspace {Keyspace}");
                    return true;
                }
                catch (QuicksilverException e)
                {
                    problem = e.Message;
                }

                await Task.Delay(Pause, time, stop);
            }
            while (time.GetElapsedTime(began) < Limit);

            Console.WriteLine($"{gateway}: FAILED: {problem}");
            return false;
        }
    }
}
